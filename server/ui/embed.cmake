# Writes the files of the folder SOURCE into the C++ source TARGET: cmake -D SOURCE= -D TARGET= -P
file(GLOB files ${SOURCE}/*.html ${SOURCE}/*.css ${SOURCE}/*.js ${SOURCE}/*.svg)
set(type_html "text/html; charset=utf-8")
set(type_css "text/css; charset=utf-8")
set(type_js "text/javascript; charset=utf-8")
set(type_svg "image/svg+xml")

set(rows "")
foreach(path ${files})
  get_filename_component(name ${path} NAME)
  get_filename_component(extension ${path} LAST_EXT)
  string(SUBSTRING ${extension} 1 -1 extension)
  file(READ ${path} text)
  string(SHA256 version "${text}")
  string(SUBSTRING ${version} 0 15 version)  # as much as CMake and C++ both take for a number
  string(APPEND rows "    {\"${name}\", \"${type_${extension}}\", 0x${version},\n")
  string(APPEND rows "     R\"decree_file(${text})decree_file\"},\n")
endforeach()

file(WRITE ${TARGET} "// Made by server/ui/embed.cmake.
#include \"server/net/http/handlers/http_ui.h\"

namespace decree::net {
namespace {
constexpr UiFile kFiles[] = {
${rows}};
}  // namespace
const std::span<const UiFile> kUiFiles(kFiles);
}  // namespace decree::net
")
