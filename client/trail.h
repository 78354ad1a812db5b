/* trail.h: the evidence behind a command's answer: where the log stood, the transactions that the command got into it, and the
 * commands that check them.  A client records into the trail that its member `trail` points to. */
#ifndef DSDN_CLIENT_TRAIL_H
#define DSDN_CLIENT_TRAIL_H

#include "client/log_copy.h"
#include "log/index.h"
#include "log/json.h"
#include "views/reports/report.h"

enum { TRAIL_TRANSACTIONS = 256, TRAIL_SUBJECTS = 64 };
enum trail_level { TRAIL_REFERENCES = 2, TRAIL_PROOFS = 3 }; /* as --level */

struct trail_batch {
    uint64_t sequence, time_ms;
    uint8_t hash[32];
    uint64_t origin_height; /* the DA block that it builds on */
    enum trail_finality { TRAIL_PROVISIONAL, TRAIL_INCLUDED, TRAIL_SETTLED } finality;
    bool is_placed; /* the log keeps `place` only for settled batches */
    struct dsdn_da_reference place;
};

struct trail_transaction {
    struct trail_batch batch;
    uint8_t author[32];
    uint64_t nonce;
    uint32_t event_cnt, rejected_cnt;
};

struct trail_subject {
    const char *table;
    uint8_t key[32];
};

/* It starts zeroed. */
struct trail {
    bool has_log; /* the rest of this group is set */
    uint8_t genesis[32];
    struct trail_batch head;
    bool has_root;
    uint8_t root[32]; /* of the state after `head` */
    char dir[LOG_COPY_PATH];

    struct trail_transaction transactions[TRAIL_TRANSACTIONS];
    struct trail_subject subjects[TRAIL_SUBJECTS];
    uint32_t transaction_cnt, subject_cnt;
    uint64_t omitted; /* transactions and subjects for which there was no room */
};

struct dsdn;
struct dsdn_prepared;

/* client_trail_add_batch records the transactions of `author` in a batch that was just applied, and forgets those of the batches that it
 * replaces.  Both trail and author may be NULL. */
void client_trail_add_batch(struct trail *trail, const struct dsdn_prepared *batch, const uint8_t *author);
void client_trail_add_subject(struct trail *trail, const char *table, const uint8_t key[32]);
/* client_trail_finish records where the client's log stands, if it has read one.  The root takes a pass over the whole state. */
void client_trail_finish(struct trail *trail, struct dsdn *client, bool with_root);

/* client_trail_describe writes members of an open object, and client_trail_print lines for people.  Below TRAIL_REFERENCES they write nothing. */
void client_trail_describe(const struct trail *trail, unsigned level, struct dsdn_text *t);
void client_trail_print(const struct trail *trail, unsigned level, FILE *out, report_words *words);

#endif
