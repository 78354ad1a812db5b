# dsdn_split(LIBRARY INCLUDE|EXCLUDE PATTERN...) moves the sources that dsdn-replay needs to a new library LIBRARY_core, which LIBRARY
# links.  A build of dsdn-replay then compiles little that it does not contain.  Everything else goes on naming LIBRARY.
#
# A pattern is a regular expression for a file without its suffix, or for a folder, relative to the current folder.  Call this once
# LIBRARY is complete.  A core links only the cores of other libraries, so dsdn-replay does not link if a file is on the wrong side.
function(dsdn_split library mode)
  list(JOIN ARGN "|" pattern)
  get_target_property(sources ${library} SOURCES)
  string(REPLACE "${CMAKE_CURRENT_SOURCE_DIR}/" "" sources "${sources}")
  set(core ${sources})
  list(FILTER core ${mode} REGEX "^(${pattern})[./]")
  list(REMOVE_ITEM sources ${core})
  set_property(TARGET ${library} PROPERTY SOURCES ${sources})
  add_library(${library}_core STATIC ${core})

  foreach(property LINK_LIBRARIES INTERFACE_LINK_LIBRARIES)
    get_target_property(items ${library} ${property})
    foreach(item ${items})
      if(item MATCHES "dsdn_[a-z_]+")
        if(TARGET ${CMAKE_MATCH_0}_core)
          string(REPLACE ${CMAKE_MATCH_0} ${CMAKE_MATCH_0}_core item ${item})
        endif()
      endif()
      set_property(TARGET ${library}_core APPEND PROPERTY ${property} ${item})
    endforeach()
  endforeach()
  target_link_libraries(${library} PUBLIC ${library}_core)
endfunction()
