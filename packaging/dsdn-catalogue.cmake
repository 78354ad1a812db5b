# dsdn_add_catalogue(NAME SOURCE... [WASM] [DEFINE MACRO...] [CATALOGUE SYMBOL])
#
# Builds the module NAME.so, or NAME.wasm, for the option --catalogue (docs/reference/catalogues.md).  The folders of the sources are on the
# include path.  CATALOGUE names the `const struct dsdn_catalogue` of sources that do not use DSDN_DEFINE_CATALOGUE.
function(dsdn_add_catalogue name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "WASM" "CATALOGUE" "DEFINE")
  if(arg_WASM AND arg_CATALOGUE)
    message(FATAL_ERROR "${name}: WebAssembly rules need DSDN_DEFINE_CATALOGUE instead of the argument CATALOGUE")
  elseif(arg_WASM)
    dsdn_add_wasm_catalogue(${name} "${arg_UNPARSED_ARGUMENTS}" "${arg_DEFINE}")
    return()
  endif()
  add_library(${name} MODULE ${arg_UNPARSED_ARGUMENTS})
  target_compile_definitions(${name} PRIVATE ${arg_DEFINE})
  foreach(source ${arg_UNPARSED_ARGUMENTS})
    get_filename_component(source ${source} ABSOLUTE)
    get_filename_component(folder ${source} DIRECTORY)
    target_include_directories(${name} PRIVATE ${folder})
  endforeach()
  if(arg_CATALOGUE)
    file(CONFIGURE OUTPUT ${name}_module.c CONTENT "#include \"statemachine/module.h\"
extern const struct dsdn_catalogue ${arg_CATALOGUE};
DSDN_MODULE(${arg_CATALOGUE});\n")
    target_sources(${name} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}_module.c)
  endif()
  # The engine's functions come from the program that loads the module.
  target_link_libraries(${name} PRIVATE dsdn::module)
  set_target_properties(${name} PROPERTIES PREFIX "" C_VISIBILITY_PRESET hidden)
  target_compile_options(${name} PRIVATE -fno-strict-aliasing -fno-plt $<$<CONFIG:>:-O2>)
  include(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/dsdn-sources.cmake)
  dsdn_identify_by_sources(${name})
endfunction()

# Sets `result` to whether clang can link WebAssembly.  DSDN_WASI_CLANG may name another clang, such as that of wasi-sdk.
function(dsdn_has_wasm_tools result)
  find_program(DSDN_WASI_CLANG clang)
  set(probe ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/dsdn_probe)
  file(WRITE ${probe}.c "#include <string.h>\nint main(void) { return 0; }\n")
  execute_process(COMMAND ${DSDN_WASI_CLANG} --target=wasm32-wasi ${probe}.c -o ${probe}.wasm RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
  string(COMPARE EQUAL "${status}" 0 works)
  set(${result} ${works} PARENT_SCOPE)
endfunction()

# The project's compiler makes native code, so this calls clang itself.
function(dsdn_add_wasm_catalogue name sources macros)
  dsdn_has_wasm_tools(has_tools)
  if(NOT has_tools)
    message(FATAL_ERROR "${name}: WebAssembly needs clang, lld, wasi-libc and libclang-rt-dev-wasm32. For a native module, leave out WASM.")
  endif()
  if(TARGET dsdn::headers) # installed
    get_target_property(headers dsdn::headers INTERFACE_INCLUDE_DIRECTORIES)
    set(guest ${headers}-wasm)
  else()
    get_filename_component(headers ${CMAKE_CURRENT_FUNCTION_LIST_DIR} DIRECTORY)
    set(guest ${headers}/sdks/ledger/c)
  endif()
  list(TRANSFORM macros PREPEND -D)
  set(command ${DSDN_WASI_CLANG} @${guest}/flags.txt -I${guest} -I${headers} ${macros})
  set(files ${guest}/flags.txt)
  foreach(source ${sources})
    get_filename_component(source ${source} ABSOLUTE)
    get_filename_component(folder ${source} DIRECTORY)
    list(APPEND files ${source})
    list(APPEND command -I${folder} -ffile-prefix-map=${folder}/=) # the module is the same wherever it is built
    if(source MATCHES "\\.c$")
      list(APPEND command ${source})
    endif()
  endforeach()
  set(module ${CMAKE_CURRENT_BINARY_DIR}/${name}.wasm)
  add_custom_command(OUTPUT ${module} DEPENDS ${files} DEPFILE ${module}.d VERBATIM
                     COMMAND ${command} -o ${module}
                     COMMAND ${command} -Qunused-arguments -w -MM -MQ ${module} > ${module}.d)
  add_custom_target(${name} ALL DEPENDS ${module})
endfunction()
