#include "client/backup/objects/s3/xml.h"

#include <boost/algorithm/string/replace.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <sstream>
#include <utility>

#include "client/backup/objects/s3/responses.h"
#include "kv/text/whole_text.h"

namespace decree::objects {
namespace {

constexpr int kMaxXmlDepth = 16;
constexpr std::size_t kMaxXmlTags = 100'000;  // a page has 1,000 keys with about 20 tags each
constexpr std::string_view kCdataStart = "<![CDATA[";

// Removes `start`, `end` and what lies between them from the front of `xml`, and returns the last.
std::optional<std::string_view> TakeSection(std::string_view& xml, std::string_view start,
                                            std::string_view end) {
  const std::size_t at = xml.find(end, start.size());
  if (at == xml.npos) return std::nullopt;
  const std::string_view content = xml.substr(start.size(), at - start.size());
  xml.remove_prefix(at + end.size());
  return content;
}

// The same for '<' and the next '>' outside quotes. A DOCTYPE with declarations has another '<'.
std::optional<std::string_view> TakeTag(std::string_view& xml) {
  for (std::size_t at = xml.find_first_of("<>\"'", 1); at != xml.npos && xml[at] != '<';
       at = xml.find_first_of("<>\"'", at + 1)) {
    if (xml[at] == '>') {
      const std::string_view content = xml.substr(1, at - 1);
      xml.remove_prefix(at + 1);
      return content;
    }
    at = xml.find(xml[at], at + 1);
    if (at == xml.npos) break;
  }
  return std::nullopt;
}

// Boost's parser recurses for each level of nesting, and has no limit. It gets only text and bare
// tags, so that no other markup can hide a level from the count here.
class BareXml {
 public:
  static std::optional<std::string> Of(std::string_view xml) {
    BareXml bare;
    std::size_t tags = 0;
    for (std::size_t open = xml.find('<'); open != xml.npos; open = xml.find('<')) {
      bare.text_ += xml.substr(0, open);
      xml.remove_prefix(open);
      if (++tags > kMaxXmlTags || !bare.TakeMarkup(xml)) return std::nullopt;
    }
    return bare.depth_ == 0 ? std::optional(std::move(bare.text_)) : std::nullopt;
  }

 private:
  bool TakeMarkup(std::string_view& xml) {
    if (xml.starts_with("<?")) return TakeSection(xml, "<?", "?>").has_value();
    if (xml.starts_with("<!--")) return TakeSection(xml, "<!--", "-->").has_value();
    if (xml.starts_with("<!DOCTYPE")) return TakeTag(xml).has_value();
    const bool is_text = xml.starts_with(kCdataStart);
    const auto content = is_text ? TakeSection(xml, kCdataStart, "]]>") : TakeTag(xml);
    if (!content) return false;
    if (!is_text) return AddTag(*content);
    const std::string escaped = boost::replace_all_copy(std::string(*content), "&", "&amp;");
    text_ += boost::replace_all_copy(escaped, "<", "&lt;");
    return true;
  }

  bool AddTag(std::string_view tag) {
    const bool ends = tag.starts_with('/');
    if (ends) tag.remove_prefix(1);
    const bool empty = !ends && tag.ends_with('/');
    std::string_view name = tag.substr(0, tag.find_first_of(" \t\r\n/"));
    name.remove_prefix(name.rfind(':') + 1);
    if (!empty) depth_ += ends ? -1 : 1;
    text_.append(ends ? "</" : "<").append(name).append(empty ? "/>" : ">");
    return !name.empty() && name.find_first_of("<>!?\"'") == name.npos && depth_ >= 0 &&
           depth_ <= kMaxXmlDepth;
  }

  std::string text_;
  int depth_ = 0;
};

}  // namespace

std::optional<XmlTree> ParseXml(std::string_view xml, std::string_view root) {
  if (xml.size() > kMaxXmlBytes) return std::nullopt;
  // A message in another encoding than UTF-8 or UTF-16 must not hide its error's code.
  const Result<std::string> decoded = text::DecodeText(xml);
  if (decoded) xml = *decoded;
  std::optional<std::string> bare = xml.contains('\0') ? std::nullopt : BareXml::Of(xml);
  if (!bare) return std::nullopt;
  std::istringstream in(*std::move(bare));
  XmlTree document;
  try {
    boost::property_tree::read_xml(in, document);
  } catch (const boost::property_tree::ptree_error&) {
    return std::nullopt;
  }
  if (document.size() != 1 || document.front().first != root) return std::nullopt;
  std::optional<XmlTree> content(std::in_place);
  content->swap(document.front().second);
  return content;
}

const XmlTree* OnlyChild(const XmlTree& tree, const std::string& name) {
  return tree.count(name) == 1 ? &tree.find(name)->second : nullptr;
}

std::string ChildText(const XmlTree& tree, const std::string& name) {
  const XmlTree* const child = OnlyChild(tree, name);
  return child == nullptr ? std::string() : child->data();
}

}  // namespace decree::objects
