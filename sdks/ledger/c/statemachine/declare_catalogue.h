/* declare_catalogue.h: takes the place of the engine's header of this name, so that the same source becomes a
 * WebAssembly module.  This folder comes before the engine's headers on the include path.
 *
 * flags.txt has clang's options.  With a plain -O2, clang would also run wasm-opt if that is installed, which
 * drops the functions' names. */
#ifndef DSDN_CATALOGUE
#error "define DSDN_CATALOGUE as the catalogue's name before including this header"
#endif
#ifndef DSDN_CATALOGUE_EVENTS
#define DSDN_CATALOGUE_EVENTS "events.def"
#endif
#ifndef DSDN_CATALOGUE_TABLES
#define DSDN_CATALOGUE_TABLES "tables.def"
#endif

#include "log/choice.h"
#include "statemachine/bookkeeping.h"

#define DSDN_OWN(kind, name)   DSDN_PASTE(DSDN_CATALOGUE, kind, name)
#define DSDN_NATIVE_ONLY(what) _Static_assert(0, "WebAssembly rules cannot have " what);

#define DSDN_TABLES_DEF    DSDN_CATALOGUE_TABLES
#define DSDN_EVENTS_DEF    DSDN_CATALOGUE_EVENTS
#define DSDN_EVENTS_PREFIX DSDN_CATALOGUE
#define dsdn_get_str       dsdn_get_bytes /* the host has checked the text */
#include "log/declare_events.h"
#undef dsdn_get_str

/* A reducer is not inlined, so that a trap can name it. */
#define EVENT(type, version, id, title, family, author, author_doc, since, doc)                              \
    __attribute__((noinline)) static dsdn_outcome DSDN_OWN(_reduce_, id)(struct dsdn_context *,              \
                                                                         const struct DSDN_OWN(_ev_, id) *);
#define FAMILY(number, level) DSDN_NATIVE_ONLY("feature levels")
#define GAS(units)            DSDN_NATIVE_ONLY("gas")
#define DUTY(kind)            DSDN_NATIVE_ONLY("gas")
#include "log/each_event.h"

extern const struct dsdn_catalogue_for_webassembly dsdn_guest_catalogue;
#define DSDN_DEFINE_CATALOGUE(...)                                                                           \
    const struct dsdn_catalogue_for_webassembly dsdn_guest_catalogue = {__VA_ARGS__}

#include "dsdn_guest/entries.h"
#include "dsdn_guest/library.h"
