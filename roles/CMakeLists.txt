file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_roles STATIC ${sources})
target_link_libraries(dsdn_roles PUBLIC dsdn_build dsdn_statemachine dsdn_log)
set_property(SOURCE neutral/neutral.c PROPERTY COMPILE_OPTIONS ${DSDN_INLINED_REDUCERS})

# Who judges a step of WebAssembly uses no floating-point unit, not even by mistake.
include(CheckCCompilerFlag)
check_c_compiler_flag(-mgeneral-regs-only DSDN_GENERAL_REGS_ONLY)
if(DSDN_GENERAL_REGS_ONLY)
  set_source_files_properties(wasm/real.c wasm/numeric.c wasm/step.c wasm/judge.c
                              PROPERTIES COMPILE_OPTIONS -mgeneral-regs-only)
endif()
