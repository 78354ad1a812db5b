/* abilities.h: the record of what a host can do, and for how long (docs/formats/vitals.md).
 *
 * A host makes its own record, and gives it to clients and to the other hosts.  Status, margins, metrics,
 * the dashboard and `dsdn-host` all judge a host by it.  For a program that makes none, it is derived from
 * the reason code. */
#ifndef DSDN_VIEWS_NETWORK_ABILITIES_H
#define DSDN_VIEWS_NETWORK_ABILITIES_H

#include "log/json.h"
#include "roles/duties/margin.h"

#define ABILITY_UNKNOWN UINT64_MAX /* any figure below */

struct json_t;

struct abilities {
    enum dsdn_presence can[DSDN_ABILITIES];
    uint64_t heights_held, heights; /* of the history */
    uint64_t disk_free_bytes, disk_runway_s;
    bool has_account; /* at Celestia */
    uint64_t balance_utia, daily_utia, runway_s;
};

/* For JSON and metrics; and what follows "cannot" in a message. */
extern const char *const ability_names[DSDN_ABILITIES], *const ability_words[DSDN_ABILITIES];

struct abilities abilities_unknown(void);

/* The record of a program with these roles that is ready. */
struct abilities abilities_of_roles(bool is_coordinator, bool is_validator);

/* Takes away what a program with this reason code cannot do.  code NULL: it is ready.
 * in_fallback: the log goes on without Celestia at present. */
void abilities_limit(struct abilities *a, const char *code, bool in_fallback);

/* These write members of an open object: "can", "history" and "disk"; and those with "account". */
void abilities_write_status(const struct abilities *a, struct dsdn_text *t);
void abilities_write(const struct abilities *a, struct dsdn_text *t);

/* Reads that object, whatever it holds.  An ability that it does not mention stays as it is. */
void abilities_read(struct abilities *a, const struct json_t *object);

/* A member of an object that is a whole number, or ABILITY_UNKNOWN. */
uint64_t abilities_figure(const struct json_t *object, const char *key);

void abilities_metrics(const struct abilities *a, struct dsdn_text *t);

#endif
