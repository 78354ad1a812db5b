/* link_plan.h: what the files of the linker share: the two modules, and where their items go.
 *
 *   link.c           decodes both modules, numbers their items and calls the rest
 *   link_imports.c   resolves imports, and refuses programs that are not WASI commands
 *   link_exits.c     finds the calls that can lead to proc_exit
 *   link_code.c      rewrites function bodies and generates the linker's own functions
 *   link_data.c      joins data segments
 *   link_sections.c  writes the linked module
 *   link_names.c     keeps function names
 *
 * In each index space the program's items come first, then the adapter's.  Before them are the imports of `dsdn`,
 * the global EXITING and the data segment DROPPED; after them, the linker's own functions and their types. */
#ifndef DSDN_COMPUTE_WASI_LINK_PLAN_H
#define DSDN_COMPUTE_WASI_LINK_PLAN_H

#include "products/compute/wasi/link.h"
#include "products/compute/wasi/link_bytes.h"

#define LINK_PAGE 65536u
#define LINK_WASI "wasi_snapshot_preview1"
#define LINK_MARK "dsdn_wasi_memory" /* the export by which a linked module is recognized */

enum {
    LINK_EXITING = 0, /* a global: 1 once the program has called proc_exit */
    LINK_DROPPED = 0, /* an empty passive data segment: what every active one is after instantiation */
};

/* The functions that the linker generates.  Each has a type of its own. */
enum link_own {
    OWN_START,    /* guest._start of the adapter: the program's start function, then its _start */
    OWN_EXIT,     /* proc_exit of the program: the adapter's, then sets EXITING */
    OWN_MOVE_ONE, /* moves the first of three operands up by the reserve */
    OWN_MOVE_TWO, /* moves the first two of three */
    OWN_GROWN,    /* takes the reserve off the result of memory.grow */
    OWN_RESERVE,  /* guest.reserve of the adapter */
    OWN_CNT
};

/* One of the two modules. */
struct link_unit {
    struct dsdn_view bytes;
    struct wasm_module m;
    uint32_t shift_bytes; /* added to its addresses: the reserve, or 0 for the adapter */

    uint32_t *functions, *data; /* new indexes by old ones */
    uint32_t first_type, first_table, first_global, first_element;
    /* Whether a call can end in proc_exit: one flag for each function, then one for each type (call_indirect).
     * NULL for the adapter. */
    bool *exits;
};

struct link_plan {
    struct link_unit program, adapter;
    uint32_t reserve_bytes;
    bool large;       /* the last import is WASM_LARGE_IMPORT */
    uint32_t counter; /* the last global, which counts file calls; 0: there is none */
    uint32_t host_cnt; /* imports of the linked module */
    uint32_t first_own, first_own_type;
    /* Functions of the linked module. */
    uint32_t run;       /* dsdn_run */
    uint32_t proc_exit; /* the adapter's */
    uint32_t start;     /* the program's _start */
};

#define LINK_EACH_UNIT(unit, plan)                                                                           \
    for (const struct link_unit *unit = &(plan)->program; unit;                                              \
         unit = unit == &(plan)->program ? &(plan)->adapter : NULL)

static inline uint32_t link_own(const struct link_plan *plan, enum link_own which)
{
    return plan->first_own + which;
}

/* link_imports.c: fills in `functions` of both units, and the plan's function numbers.  Afterwards both modules are known
 * to import only functions, so import i is function i. */
int link_resolve(struct link_plan *plan, struct dsdn_error *error);

/* link_exits.c: sets program.exits; false without memory. */
bool link_find_exits(struct link_plan *plan);

/* link_code.c: entries of the code and the type section. */
void link_put_bodies(struct link_writer *w, const struct link_plan *plan, const struct link_unit *unit);
void link_put_own_bodies(struct link_writer *w, const struct link_plan *plan);
void link_put_own_types(struct link_writer *w);

/* link_data.c: appends the unit's data segments, which are numbered from *cnt on, and fills in unit->data. */
void link_put_data(struct link_writer *w, struct link_unit *unit, uint32_t *cnt);

/* link_sections.c: the whole module. */
void link_put_module(struct link_writer *w, struct link_plan *plan);

/* link_names.c: sets out->names; false without memory. */
bool link_keep_names(const struct link_plan *plan, struct dsdn_wasi_linked *out);

#endif
