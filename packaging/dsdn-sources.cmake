# dsdn_identify_by_sources(TARGET), for dsdn_add_catalogue
#
# Gives a native module the string dsdn_module_sources, so that its identity outlasts compilers and releases of DSDN
# (docs/formats/ledger-rules.md).  It is a hash of the target's definitions, its sources, and the headers that are neither the
# system's nor DSDN's.  A module that has more than that in it gets no string, and is identified by its machine code.
function(dsdn_identify_by_sources name)
  set(stem ${CMAKE_CURRENT_BINARY_DIR}/${name}_sources)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  set(script "set(compiler [[${CMAKE_C_COMPILER}]])\nset(flags [[${CMAKE_C_FLAGS} ${CMAKE_C_FLAGS_${type}}]])\nset(output [[${stem}.c]])\n")
  foreach(property SOURCES COMPILE_DEFINITIONS COMPILE_OPTIONS COMPILE_FLAGS INCLUDE_DIRECTORIES LINK_LIBRARIES)
    string(APPEND script "set(${property} [[$<TARGET_PROPERTY:${name},${property}>]])\n")
  endforeach()
  string(APPEND script "set(dsdn_folders [[$<TARGET_PROPERTY:dsdn::module,INTERFACE_INCLUDE_DIRECTORIES>]])\n"
                       "include([[${CMAKE_CURRENT_FUNCTION_LIST_FILE}]])\ndsdn_write_sources_hash()\n")
  file(GENERATE OUTPUT ${stem}$<CONFIG>.cmake CONTENT "${script}" CONDITION $<COMPILE_LANGUAGE:C>)
  add_custom_target(${name}_sources COMMAND ${CMAKE_COMMAND} -P ${stem}$<CONFIG>.cmake BYPRODUCTS ${stem}.c
                    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM)
  target_sources(${name} PRIVATE ${stem}.c)
  add_dependencies(${name} ${name}_sources)
endfunction()

# Appends the hash of each of the user's files among these to `parts`.
function(dsdn_hash_own_files)
  foreach(file ${ARGN})
    string(REGEX REPLACE "/(log|statemachine)/[^/]*$" "" folder "${file}")
    list(FIND dsdn_folders "${folder}" of_dsdn)
    if(of_dsdn EQUAL -1)
      file(SHA256 "${file}" hash)
      list(APPEND parts ${hash})
    endif()
  endforeach()
  set(parts "${parts}" PARENT_SCOPE)
endfunction()

# Runs in every build, with the variables of the script above.
function(dsdn_write_sources_hash)
  separate_arguments(flags UNIX_COMMAND "${flags} ${COMPILE_FLAGS}")
  list(TRANSFORM COMPILE_DEFINITIONS PREPEND -D)
  list(TRANSFORM INCLUDE_DIRECTORIES PREPEND -I)
  list(APPEND flags ${COMPILE_DEFINITIONS} ${COMPILE_OPTIONS})
  string(REGEX REPLACE "(^|;)(-[DU]);" "\\1\\2" parts "${flags}")
  list(FILTER parts INCLUDE REGEX "^-[DU]")
  list(FILTER parts EXCLUDE REGEX "^-[DU](NDEBUG|DSDN_VERSION|_GNU_SOURCE|_FORTIFY_SOURCE)(=|$)")
  list(REMOVE_ITEM SOURCES ${output})
  list(FILTER SOURCES EXCLUDE REGEX "\\.(h|def)$")
  set(others ${SOURCES} ${LINK_LIBRARIES})
  list(FILTER others EXCLUDE REGEX "\\.c$|^dsdn::module$")
  execute_process(COMMAND ${compiler} ${flags} ${INCLUDE_DIRECTORIES} -MM -MT : ${SOURCES} OUTPUT_VARIABLE files RESULT_VARIABLE failed
                  ERROR_QUIET)
  set(code "struct dsdn_module;")
  if(NOT failed AND NOT others)
    string(REGEX REPLACE "\\\\\n|::" " " files "${files}")
    separate_arguments(files UNIX_COMMAND "${files}")
    dsdn_hash_own_files(${files})
    list(REMOVE_DUPLICATES parts)
    list(SORT parts) # DSDN's headers decide the order of the lists
    string(SHA256 hash "${parts}")
    set(code "__attribute__((visibility(\"default\"))) const char dsdn_module_sources[] = \"${hash}\";")
  endif()
  file(CONFIGURE OUTPUT ${output} CONTENT "${code}\n")
endfunction()
