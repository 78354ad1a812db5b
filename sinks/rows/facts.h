/* facts.h: the rows and absences that a client has had proven against one root, and how it gets more. */
#ifndef DSDN_SINKS_ROWS_FACTS_H
#define DSDN_SINKS_ROWS_FACTS_H

#include "log/hash_table.h"
#include "roles/tables.h"
#include "sinks/rows/wire.h"

/* Judges an answer, and may ask further questions.  PROOF: the server lied.  INCOMPLETE: another server may
 * know more. */
typedef int rows_check(void *user, struct dsdn_view answer, struct dsdn_error *error);

/* The last copy of a whole table, so that only its changes are fetched. */
struct rows_copy {
    uint8_t state_root[32], table_root[32];
    struct rows_out rows;
};

struct rows_source {
    /* Puts the question to one server after another while `check` returns PROOF or INCOMPLETE.  Never returns
     * PROOF itself.  INCOMPLETE if the check did; TOO_LARGE if the servers say so; AGAIN if none has
     * answered. */
    int (*ask)(void *self, struct dsdn_view question, rows_check *check, void *user,
               struct dsdn_error *error);
    void *self;
    uint64_t seed; /* random */
    bool lists_nodes; /* the servers have done so in place of sending the table */
    struct rows_copy copies[dsdn_TABLE_END];
};

/* rows_source_keep checks all rows of a table against the roots, and makes them its copy. */
int rows_source_keep(struct rows_source *source, const struct dsdn_roots *roots, uint32_t table,
                     struct dsdn_view rows, struct dsdn_error *error);
void rows_source_free(struct rows_source *source);

struct rows_fact {
    struct rows_fact *next; /* in the order in which they were wanted */
    struct rows_entry entry;
    uint32_t table;
    bool proven;         /* until then only the key is known */
    bool used;           /* the view's */
    bool listed;         /* all objects of this lease, or all chunks and slots of this object, are proven */
    bool chunks_listed;  /* of a lease: all its objects are listed */
    uint32_t slot_cnt;   /* of an object: slots that are proven to exist */
    uint32_t read_ahead; /* and how many were asked for last */
    uint32_t row_end;    /* the view's */
    uint8_t key[];
};

struct rows_facts {
    struct rows_source *source;
    struct dsdn_roots roots;
    struct dsdn_hash_table by_key;
    struct rows_fact *first, *last;
    struct rows_fact *unproven; /* none before it is */
    bool whole[dsdn_TABLE_END];
    bool wished[dsdn_TABLE_END]; /* the next question about keys asks for these tables too, and for related rows */
    bool is_renewing;            /* the wanted keys were used at the last root, and so were their related ones */
    bool nodes_listed;
    uint8_t payer[32]; /* the last whose rows were asked for, ... */
    bool paid_listed;  /* ... and whether a server has listed them */
    struct rows_out names; /* prefixes whose namesakes were asked for */
    bool failed;           /* for lack of memory */
};

/* NULL: no memory. */
struct rows_facts *rows_facts_new(struct rows_source *source, const struct dsdn_roots *roots);
void rows_facts_free(struct rows_facts *f);

/* NULL: the key was never wanted. */
struct rows_fact *rows_facts_find(const struct rows_facts *f, uint32_t table, const uint8_t *key);
/* rows_facts_add finds a key or adds it, unproven.  NULL: no memory. */
struct rows_fact *rows_facts_add(struct rows_facts *f, uint32_t table, const uint8_t *key);
/* rows_facts_know: the key's value, or its absence, is proven. */
bool rows_facts_know(const struct rows_facts *f, uint32_t table, const uint8_t *key);
/* rows_facts_read decodes a proven row of a table without references.  False: there is none, and the row is
 * zeroed. */
bool rows_facts_read(const struct rows_facts *f, uint32_t table, const uint8_t *key, void *row);

/* rows_facts_fetch proves all keys that were wanted, and the rows that they refer to. */
void rows_facts_want(struct rows_facts *f, uint32_t table, const uint8_t *key);
int rows_facts_fetch(struct rows_facts *f, struct dsdn_error *error);
int rows_facts_fetch_table(struct rows_facts *f, uint32_t table, struct dsdn_error *error);
/* The same for the table of nodes, but TOO_LARGE also if it is mostly nodes without stake. */
int rows_facts_fetch_lean_nodes(struct rows_facts *f, struct dsdn_error *error);

/* rows_facts_ask asks a question about this root. */
int rows_facts_ask(const struct rows_facts *f, enum rows_question kind, struct dsdn_view details,
                   rows_check *check, void *user, struct dsdn_error *error);

/* ---- lists.c ---- */

int rows_facts_fetch_objects(struct rows_facts *f, const uint8_t owner[32], struct dsdn_error *error);
int rows_facts_fetch_chunks(struct rows_facts *f, const uint8_t owner[32], struct dsdn_error *error);
int rows_facts_fetch_slots(struct rows_facts *f, const uint8_t object[32], struct dsdn_error *error);
/* At least the nodes that have had stake.  The zones count those on the ring; for the others, several servers
 * are asked. */
int rows_facts_fetch_nodes(struct rows_facts *f, struct dsdn_error *error);
/* No count proves this list complete, so it is taken from several servers. */
int rows_facts_fetch_namesakes(struct rows_facts *f, const uint8_t prefix[ROWS_NAME_PREFIX],
                               struct dsdn_error *error);
/* The leases and renewals that an account pays for.  No count proves this list complete.  False: no server
 * has sent it. */
bool rows_facts_fetch_paid(struct rows_facts *f, const uint8_t payer[32]);
/* rows_facts_want_slots wants a slot and some that follow it: more with each call for the same object. */
void rows_facts_want_slots(struct rows_facts *f, const uint8_t object[32], uint32_t first);

/* ---- value.c ---- */

/* Returns the row number of a reference. */
typedef uint32_t rows_resolve(void *user, uint32_t table, const uint8_t *key);

/* rows_decode turns an entry into a row of its table.  False: it is not one.  `resolve` may be NULL if the
 * table has no references. */
bool rows_decode(uint32_t table, struct rows_entry entry, rows_resolve *resolve, void *user, void *row);

#endif
