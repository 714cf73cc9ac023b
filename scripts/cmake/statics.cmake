# Refuses static objects with destructors in library code. Another compiler or Boost may bring such
# objects, as it may bring warnings, so the check follows DECREE_WERROR. Sanitizers change what is
# inlined, and their builds have no code of their own to check.
include_guard(GLOBAL)

set(DECREE_CHECK_STATICS OFF)
if(DECREE_WERROR AND DECREE_PYTHON AND NOT DECREE_SANITIZE)
  set(DECREE_CHECK_STATICS ON)
endif()

# decree_check_statics(TARGET): checks the target's own objects whenever it is linked.
function(decree_check_statics target)
  if(DECREE_CHECK_STATICS)
    add_custom_command(TARGET ${target} PRE_LINK
      COMMAND ${DECREE_PYTHON} ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/../check_statics.py
        $<TARGET_OBJECTS:${target}>
      COMMAND_EXPAND_LISTS VERBATIM)
  endif()
endfunction()
