/* space.h: a space (products/storage/buckets/space.h) for one command.  The client's key is the master key.
 *
 *     client_space_open(a, &(struct client_space_options){.writes = true}, &s, error);
 *     client_space_fund(s, &(struct space_need){bytes, files, copies}, error);
 *     while ((rc = bucket_write(b, ..., error)) == DSDN_E_AGAIN && !(rc = client_space_wait(s, error))) continue;
 *     client_space_flush(s, error);
 *     client_space_close(s);
 *
 * HOME/writer names this machine, HOME/buckets/N is the directory of space N, and HOME/s3 is the data directory of its gateway. */
#ifndef DSDN_CLIENT_SPACE_H
#define DSDN_CLIENT_SPACE_H

#include "client/agent.h"
#include "products/storage/remote/bucket_remote.h"
#include "products/storage/buckets/upkeep.h"

enum { CLIENT_SPACE_GAP = 20 /* unknown spaces in a row that end a search */ };

struct client_space_options {
    uint32_t number;
    bool writes;   /* it waits for other writing commands of this space, and for a running gateway to flush */
    bool plans;    /* it only reads, to price or rehearse a write (AGENT_PLANS) */
    bool only_flushes; /* with `writes`: it adds no write.  Only then does it open on an outdated network, where it renews the rent at once */
    bool accepts_loss, is_guest; /* as in space_options */
    uint32_t days; /* of rent that is kept paid; 0: 30 */
    bool nodes_only, with_deleted; /* as in space_options.  The first also waits for the newest state of the log */
};

/* Callers only read it. */
struct client_space {
    struct dsdn *client;
    struct space *space;
    struct remote *remote;
    struct workers *jobs; /* client_space_wait runs the `done` of its jobs */
    struct dsdn_sign_key key;
    struct bucket_writer writer;
    struct client_space_options options;
    struct rent_keeper keeper;
    char dir[AGENT_PATH_LEN], gateway[AGENT_PATH_LEN]; /* gateway "": this home has none for this space */
    char own_dir[AGENT_PATH_LEN];                      /* of writing commands; a reading one has the gateway's as `dir` */
    struct client_space_loop *loop;
};

/* client_space_open begins a call that only reads or plans (agent_begin), which lasts until client_space_close: the home's lock of writers is
 * not taken.  A client has one space open at a time.  *space is NULL after a failure. */
int client_space_open(struct dsdn *a, const struct client_space_options *options, struct client_space **space, struct dsdn_error *error);
/* What is not published stays in the spool for the next writing command.  Accepts NULL. */
void client_space_close(struct client_space *s);

/* client_space_wait turns the loop and steps the space until an AGAIN may be over, or for 100 ms.  On entry *error is that AGAIN, which
 * becomes a notice if it lasts.  INTERRUPTED: cancelled.  After the client's timeout without progress it fails with IO and that message. */
int client_space_wait(struct client_space *s, struct dsdn_error *error);
/* client_space_turn does one turn without waiting, for a caller that has work at hand, which counts as progress. */
int client_space_turn(struct client_space *s, struct dsdn_error *error);

/* client_space_progress restarts the timeout, for a caller that sees progress which the space does not. */
void client_space_progress(struct client_space *s);

/* Repeats a call of products/storage/buckets/space.h while it returns AGAIN. */
#define CLIENT_SPACE_AWAIT(rc, s, error, call) \
    do (rc) = (call);                          \
    while ((rc) == DSDN_E_AGAIN && !((rc) = client_space_wait((s), (error))))

/* client_space_flush returns once all writes are in the log with all their copies, and a running gateway has read that batch.  If the
 * space cannot pay, it is funded first.  It needs the newest state of the log even if nothing was written.  INCOMPLETE: also if the
 * data of some writes was gone. */
int client_space_flush(struct client_space *s, struct dsdn_error *error);

/* ---- space_gateway.c ---- */

/* These two do nothing unless the home's gateway runs.  The first returns once it has published all that it has acknowledged, and we
 * have read that.  The second returns once it has read our newest batch; if it does not, that is only a warning. */
int client_space_flush_gateway(struct client_space *s, struct dsdn_error *error);
int client_space_await_gateway(struct client_space *s, struct dsdn_error *error);
/* These two are for any gateway; `where` is its data directory or its URL.  NOT_FOUND: none of this space answers there. */
struct space_reply;
int client_space_ask_at(const struct client_space *s, const char *where, const char *request, struct space_reply *reply, struct dsdn_error *error);
int client_space_flush_at(struct client_space *s, const char *where, struct dsdn_error *error);
/* client_space_read_spool gives the status of the space in another directory, or with a name that of one bucket. */
int client_space_read_spool(struct client_space *s, const char *dir, const char *name, struct space_status *status, struct dsdn_error *error);
/* client_space_gateway_upkeep has the gateway run a round of upkeep.  *ran false: no gateway runs. */
int client_space_gateway_upkeep(struct client_space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, bool *ran,
                                struct dsdn_error *error);
/* client_space_gateway_backlog counts the unpublished changes in the spool of a gateway that does not run; 0 if it runs. */
int client_space_gateway_backlog(struct client_space *s, uint64_t *changes, struct dsdn_error *error);

/* ---- space_funds.c, space_rent.c ---- */

struct space_need {
    uint64_t bytes, files; /* that will be written; both may be 0 */
    uint8_t copies;        /* 0: the most that a bucket of the space has */
    const struct bucket_settings *settings; /* of the bucket; NULL: one with `copies` and no features */
};

/* client_space_fund transfers from the master key what the space lacks for these writes, for what its spool holds, and for the rent of
 * all its data.  It says so and asks first (dsdn_options.confirm).  INCOMPLETE, before anything is paid: the master key has too little.
 * Without new bytes that is no error as long as the space can pay for a commit. */
int client_space_fund(struct client_space *s, const struct space_need *need, struct dsdn_error *error);
/* If that takes a transfer, client_space_fund_ahead also covers `ahead` further bytes, provided that the master key can pay for them. */
int client_space_fund_ahead(struct client_space *s, const struct space_need *need, uint64_t ahead, struct dsdn_error *error);

/* client_space_renew pays rent from the space's balance if that is due, as far as it reaches.  The space is open for writing. */
int client_space_renew(struct client_space *s, struct dsdn_error *error);

/* client_space_deposit transfers an amount from the master key, and client_space_withdraw back to it (remote_withdraw). */
int client_space_deposit(struct client_space *s, uint64_t units, struct dsdn_error *error);
int client_space_withdraw(struct client_space *s, uint64_t *units, struct dsdn_error *error);

/* ---- spaces.c: no space has to be open ---- */

/* client_bucket_settings gives the settings of a new bucket.  cipher may be NULL and copies 0, for the defaults.  USAGE. */
int client_bucket_settings(const char *name, bool is_public, const char *cipher, uint8_t copies, struct bucket_settings *settings,
                           struct dsdn_error *error);

/* client_spaces_each reports the spaces of the client's key that the log knows.  Within a call. */
void client_spaces_each(const struct dsdn *a, void (*each)(void *self, uint32_t number, const uint8_t key[32]), void *self);
/* client_spaces_has_buckets: the log has a head of that space, which may be of a deleted bucket. */
bool client_spaces_has_buckets(const struct dsdn *a, const uint8_t key[32]);
/* client_spaces_check_number fails with USAGE if that search would miss the space, which must then get neither data nor tokens. */
int client_spaces_check_number(const struct dsdn *a, uint32_t number, struct dsdn_error *error);

#endif
