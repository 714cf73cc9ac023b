// Parses the XML of S3 and STS, which is not trusted.
#pragma once

#include <boost/property_tree/ptree.hpp>
#include <optional>
#include <string>
#include <string_view>

namespace decree::objects {

using XmlTree = boost::property_tree::ptree;

// The content of the document's only element, if that has the name `root`. The tree has no
// attributes, and its names have no namespace prefixes. A document that declares entities is
// refused, as is one of more than kMaxXmlBytes.
std::optional<XmlTree> ParseXml(std::string_view xml, std::string_view root);

// Null unless there is exactly one such child.
const XmlTree* OnlyChild(const XmlTree& tree, const std::string& name);
// That child's text, or an empty string.
std::string ChildText(const XmlTree& tree, const std::string& name);

}  // namespace decree::objects
