# The seccomp filters (filters.h).  dsdn-guest links them, so they are never instrumented.
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp>=2.5.4)
foreach(property COMPILE_OPTIONS LINK_OPTIONS)
  get_directory_property(options ${property})
  list(FILTER options EXCLUDE REGEX "sanitize|coverage")
  set_property(DIRECTORY PROPERTY ${property} ${options})
endforeach()

# It must run on the target's processor, so a cross build needs CMAKE_CROSSCOMPILING_EMULATOR.
add_executable(write-filters rules.c)
target_link_libraries(write-filters PRIVATE dsdn_build PkgConfig::SECCOMP)
set_target_properties(write-filters PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
add_custom_command(OUTPUT filters.c COMMAND write-filters filters.c DEPENDS write-filters)

add_library(dsdn_filters STATIC ${CMAKE_CURRENT_BINARY_DIR}/filters.c)
target_link_libraries(dsdn_filters PUBLIC dsdn_build)
