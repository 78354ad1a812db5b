/* lines.h: what the readers of a schema's lines share.  Each function returns false after a refusal. */
#ifndef DSDN_LEDGER_MODULE_LINES_H
#define DSDN_LEDGER_MODULE_LINES_H

#include "products/ledger/module/schema.h"

struct ledger_line {
    struct ledger_schema *schema;
    struct dsdn_error *error;
    uint32_t numbers[4];
    const char *texts[5];
    /* The last line that belongs to no other: */
    const char *owner_kind, *owner_name;
    struct ledger_owner {
        struct ledger_table *table;
        struct ledger_event *event;
        struct ledger_fields *fields; /* of an event or a record */
        struct dsdn_deadline_kind *deadline;
    } owner;
};

bool ledger_refuse(struct ledger_line *l, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool ledger_in_range(struct ledger_line *l, const char *what, uint32_t value, uint32_t least, uint32_t most);
/* Whether there may be one more of `what`. */
bool ledger_has_room(struct ledger_line *l, const char *what, uint32_t cnt, uint32_t most);
bool ledger_names_differ(struct ledger_line *l, const char *name, const char *other);
/* Later releases give such names to the built-in events and tables that they add. */
bool ledger_not_reserved(struct ledger_line *l, const char *name);

bool ledger_read_table(struct ledger_line *l);
bool ledger_read_column(struct ledger_line *l);
bool ledger_read_index(struct ledger_line *l);
bool ledger_end_table(struct ledger_line *l);
bool ledger_read_books(struct ledger_line *l);
bool ledger_read_balance(struct ledger_line *l);

bool ledger_read_record(struct ledger_line *l);
bool ledger_read_event(struct ledger_line *l);
bool ledger_read_field(struct ledger_line *l);
bool ledger_read_version(struct ledger_line *l);
bool ledger_read_inserts(struct ledger_line *l);
bool ledger_read_signed_by(struct ledger_line *l);
bool ledger_read_touch(struct ledger_line *l);
bool ledger_end_fields(struct ledger_line *l);

#endif
