# dsdn_add_catalogue(NAME SOURCE... [CATALOGUE SYMBOL])
#
# Builds the module NAME.so, for the option --catalogue (docs/reference/catalogues.md).  The folders of the sources are on the
# include path.  CATALOGUE names the `const struct dsdn_catalogue` of sources that do not use DSDN_DEFINE_CATALOGUE.
function(dsdn_add_catalogue name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "CATALOGUE" "")
  add_library(${name} MODULE ${arg_UNPARSED_ARGUMENTS})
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
endfunction()
