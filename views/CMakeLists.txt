add_compile_options(${DSDN_UPPER_LAYER})

# State as JSON and text, for the command line, HTTP routes and the dashboard.
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_views STATIC ${sources})
target_link_libraries(dsdn_views PUBLIC dsdn_build dsdn_roles dsdn_statemachine dsdn_net dsdn_log PRIVATE PkgConfig::JANSSON PkgConfig::SQLITE PkgConfig::LMDB)
target_link_libraries(dsdn_views PRIVATE ${CMAKE_DL_LIBS})
set_property(SOURCE catalogue_load.c PROPERTY INCLUDE_DIRECTORIES ${PROJECT_BINARY_DIR}/include)
dsdn_embed(dsdn_views report_page.html page_html)
dsdn_embed(dsdn_views dashboard/dashboard.html dashboard_html)
dsdn_embed(dsdn_views dashboard/style.css dashboard_css)
foreach(script script routes timeline parts widgets events behind charts overview log chain storage nodes computing market economy receipts accounts validators governance)
  dsdn_embed(dsdn_views dashboard/${script}.js dashboard_${script}_js)
endforeach()
dsdn_split(dsdn_views EXCLUDE abilities chain_calls committee "margins(_advice)?" "network(_hosts|_node|_vitals)?"
           "report_(attestation|market|network|node_stats|placement|preview|trade|transaction|wallet)")
dsdn_link_by_name()
