# Makes one page of the files in the folder SOURCE, and of it the C++ source TARGET:
# cmake -D SOURCE= -D TARGET= -P
file(READ ${SOURCE}/page.html page)
file(READ ${SOURCE}/page.css style)
string(REPLACE "<link rel=\"stylesheet\" href=\"page.css\">" "<style>\n${style}</style>"
  page "${page}")
file(GLOB scripts RELATIVE ${SOURCE} ${SOURCE}/*.js)
foreach(name ${scripts})
  file(READ ${SOURCE}/${name} script)
  string(REPLACE "<script src=\"${name}\"></script>" "<script>\n${script}</script>"
    page "${page}")
endforeach()
if(page MATCHES "(src|href)=")
  message(FATAL_ERROR "bench/report: the page would ask for a file")
endif()

file(WRITE ${TARGET} "// Made by bench/report/embed.cmake.
#include <string_view>

namespace decree::cli {
extern const std::string_view kBenchPage = R\"decree_file(${page})decree_file\";
}  // namespace decree::cli
")
