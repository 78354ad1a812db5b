file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_statemachine STATIC ${sources})
target_link_libraries(dsdn_statemachine PUBLIC dsdn_log)

# A module with a catalogue has the engine's inline functions, so it records which headers it was built from (module.h).
file(GLOB headers CONFIGURE_DEPENDS *.h *.def ../log/*.h ../log/*.def)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${headers})
set(digest "")
foreach(header ${headers})
  file(SHA256 ${header} one)
  string(SHA256 digest "${digest}${one}")
endforeach()
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/include/statemachine/release.h
     CONTENT "#define DSDN_RELEASE \"${PROJECT_VERSION}\"\n#define DSDN_RELEASE_HEADERS \"${digest}\"\nstruct dsdn_module;\n")
add_library(dsdn_module INTERFACE)
add_library(dsdn::module ALIAS dsdn_module)
target_link_libraries(dsdn_module INTERFACE dsdn_build)
target_include_directories(dsdn_module INTERFACE $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>)
set_property(SOURCE rules/built_in.c PROPERTY COMPILE_OPTIONS ${DSDN_INLINED_REDUCERS})
