/* module.h: what a shared object exports so that programs can load its catalogue (docs/reference/catalogues.md). */
#ifndef DSDN_STATEMACHINE_MODULE_H
#define DSDN_STATEMACHINE_MODULE_H

#include "statemachine/prepare.h"
#include "statemachine/release.h" /* the build writes it */
#include "statemachine/system.h"

/* Accessors are inline, so a module fits only the programs that were built from the same headers.  This struct never changes. */
struct dsdn_module {
    char release[32];
    char headers[72]; /* their SHA-256, in hex */
    uint32_t layout[32];
    const struct dsdn_catalogue *catalogue;
};

/* What the compiler made of those headers; options such as -fshort-enums and -fpack-struct change it. */
#define DSDN_MODULE_LAYOUT                                                                                    \
    {                                                                                                         \
        sizeof(enum dsdn_column_kind), sizeof(struct dsdn_catalogue), offsetof(struct dsdn_catalogue, loaded), \
            sizeof(struct dsdn_context), offsetof(struct dsdn_context, bundle_kind), sizeof(struct dsdn_op),  \
            offsetof(struct dsdn_op, left_out), sizeof(struct dsdn_reducer), sizeof(struct dsdn_state),       \
            sizeof(struct dsdn_table), offsetof(struct dsdn_table, indexed), sizeof(struct dsdn_table_desc),  \
            sizeof(struct dsdn_column), sizeof(struct dsdn_event_table), sizeof(struct dsdn_event_desc),      \
            sizeof(struct dsdn_field), sizeof(struct dsdn_deadline_kind), sizeof(struct dsdn_code_name),      \
            sizeof(struct dsdn_migration), sizeof(struct dsdn_fees), sizeof(struct dsdn_prepared),            \
            sizeof(struct dsdn_sys_row_head), DSDN_SYSTEM_TABLES, DSDN_PARAMETER_CNT                          \
    }

/* It is weak, so that a program can also link several catalogues in. */
#define DSDN_MODULE(catalogue)                                                                                \
    __attribute__((weak, visibility("default")))                                                              \
    const struct dsdn_module dsdn_module = {DSDN_RELEASE, DSDN_RELEASE_HEADERS, DSDN_MODULE_LAYOUT, &(catalogue)}

#endif
