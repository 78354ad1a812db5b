# CMake reads a shared library's ELF header anew for each program that names it by its path.  With a program for each unit test, that
# would be a third of the time of configuring.
#
# dsdn_link_by_name() lets the targets that pkg-config has made in this folder use -lNAME for libraries in the linker's own folders.
function(dsdn_link_by_name)
  if(NOT DSDN_TESTS)
    return()
  endif()
  get_directory_property(targets IMPORTED_TARGETS)
  list(FILTER targets INCLUDE REGEX "^PkgConfig::")
  foreach(target ${targets})
    get_property(libraries TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES)
    set(items)
    foreach(library ${libraries})
      if(library MATCHES "^(/usr/lib.*)/lib([^/]+)\\.so$" AND CMAKE_MATCH_1 IN_LIST CMAKE_C_IMPLICIT_LINK_DIRECTORIES)
        set(library -l${CMAKE_MATCH_2})
      endif()
      list(APPEND items ${library})
    endforeach()
    set_property(TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES ${items})
  endforeach()
endfunction()
