/* sides.h: two replays side by side, batch by batch, and the rows in which they differ: for diff and whatif.
 */
#ifndef DSDN_AUDIT_SIDES_H
#define DSDN_AUDIT_SIDES_H

#include "views/output.h"
#include "products/audit/check/scan.h"
#include "products/audit/derive/session.h"

#include "log/json.h"

/* Events by their place, as `inspect` shows it: batch, batch.bundle or batch.bundle.event. */
struct event_place {
    uint64_t sequence;
    uint32_t bundle, event; /* UINT32_MAX: all of them */
};

/* event_place_read reads one.  USAGE names the option. */
int event_place_read(const char *option, const char *text, struct event_place *place,
                     struct dsdn_error *error);

bool event_place_has(const struct event_place *place, uint64_t sequence, uint32_t bundle, uint32_t event);

bool event_places_have(const struct event_place *places, uint32_t cnt, uint64_t sequence, uint32_t bundle, uint32_t event);

/* row_key_json writes the member "key". */
void row_key_json(struct dsdn_text *t, const struct dsdn_table_desc *desc, const uint8_t *key);

/* event_leave_out makes an event of a prepared batch come to NOT_AUTHORISED. */
void event_leave_out(const struct dsdn_event_table *events, struct dsdn_op *op);

struct side {
    const char *argument;
    char name[OUTPUT_PATH_MAX]; /* the argument without @seq:N */
    struct input input;
    struct session session;
    struct dsdn_buffer buffer;
    struct dsdn_record record;
    struct dsdn_prepared prepared;
    uint64_t end, events;
    bool ended;
    bool is_copy; /* it has all stored batches, whatever the proofs show */
    bool ends_by_time;
    struct scan checks; /* if it is open, it judges each batch first */

    /* Events that are not reduced on this side: they come to NOT_AUTHORISED, as what nobody may say does. */
    const struct event_place *without;
    uint32_t without_cnt;
    uint32_t places_found; /* bit i: an event was at without[i] */
    uint64_t left_out;     /* so far */
};

/* side_open opens SOURCE, SOURCE@seq:N or SOURCE@TIME, and stands before its first batch.  It ends there or at --to. */
int side_open(struct side *s, const struct audit_options *o, struct dsdn_error *error);
void side_close(struct side *s);

/* side_step applies the next batch; s->ended: there was none.  side_next and side_apply are its halves: read
 * and prepare, judge and apply. */
int side_step(struct side *s, struct dsdn_error *error);
int side_next(struct side *s, struct dsdn_error *error);
int side_apply(struct side *s, struct dsdn_error *error);

const struct dsdn_sys_row_head *head_of(const struct side *s);

/* The rows of one table. */
struct table_difference {
    uint64_t only_a, only_b, changed;
    bool has_key;
    uint8_t key[DSDN_KEY_MAX]; /* the first that differs */
};

struct differences {
    const struct side *a, *b;
    struct table_difference tables[DSDN_STATE_TABLES_MAX];
    uint32_t table_cnt, first; /* number of the table to name first; table_cnt: none */
};

/* differences_find compares all rows of two sides. */
int differences_find(struct differences *d, const struct side *a, const struct side *b,
                     struct dsdn_error *error);
/* differences_json writes them as an array, differences_text as lines for people. */
void differences_json(const struct differences *d, struct dsdn_text *t);
void differences_text(const struct differences *d, struct dsdn_text *t);

#endif
