/* agent.h: the inside of a client (dsdn.h): the state that the log produces, coordinators that take transactions, and nodes that
 * take and serve chunks.  Every call of the library runs between agent_begin and agent_end, and makes progress in agent_turn. */
#ifndef DSDN_CLIENT_AGENT_H
#define DSDN_CLIENT_AGENT_H

#include "client/dsdn.h"
#include "client/log_copy.h"
#include "client/outage.h"
#include "client/peers.h"
#include "client/soft.h"
#include "net/clock.h"
#include "services/host/follower.h"
#include "services/host/tracker.h"
#include "sinks/publish/draft.h"
#include "sinks/transfer/exchange.h"
#include "views/reports/report.h"

enum { AGENT_PATH_LEN = 4096, AGENT_STRINGS = 11 };

/* Calls that write wait for each other, also across processes, because each transaction needs the next nonce of one key.
 * On an outdated network (roles/protocol.h), calls that write or plan are refused as they begin. */
enum agent_use {
    AGENT_READS,
    AGENT_WRITES,
    AGENT_PLANS,  /* reads to prepare, price or rehearse a write */
    AGENT_UPKEEP, /* writes what an outdated network may take too, so only its transactions are checked */
};

/* An unavailable server is reported after a second, once, and again when it is back. */
struct agent_wait {
    const char *whom;  /* "the coordinator" */
    uint64_t since_ms; /* 0: it is available */
    bool told;
};

struct dsdn {
    struct dsdn_options options;
    char *strings[AGENT_STRINGS]; /* that `options` points to */
    report_words *words;
    uint64_t timeout_ms;
    struct dsdn_sign_key key;
    struct coordinators coordinators; /* may be empty in a home that has joined a peer network */
    struct client_peers peers;
    struct client_soft soft;

    struct follower follower;
    struct log_copy copy; /* the follower's directory */
    struct outage outage;
    /* Called if a row cannot be fetched, for a program that ends there.  NULL: the call fails when it next waits, submits or ends. */
    void (*row_lost)(void *self, const struct dsdn_error *why);
    bool told_trust;                /* the user knows whose signatures are trusted */
    bool connected;                 /* the follower is open, and has caught up */
    uint64_t followed_ms;           /* when the log was last read */
    uint64_t writes_seen;           /* the counter in the lock file, as of the follower's state */
    bool missed_writes;             /* it had changed when the lock was taken */
    uint64_t progress, progress_ms; /* while catching up: heights and batches so far, and when they last grew */
    struct agent_wait da, coordinator;
    struct trail *trail; /* records our transactions (trail.h); NULL: none */

    /* The current call. */
    uint32_t depth; /* of nested agent_begin */
    enum agent_use use; /* AGENT_READS or AGENT_WRITES */
    int lock; /* descriptor; -1: not taken */
    volatile sig_atomic_t stopped;
    struct dsdn_exchange transfers;
    void (*out)(void *self, const struct dsdn_client_out *out); /* receives what transfers produce */
    void (*applied)(void *self, const struct dsdn_prepared *batch); /* may be NULL */
    void *self;
    struct tracker tracker;
    struct read_payer *reads;   /* pays for `transfers` (downloads.h); may be NULL */
    uint64_t marked_date_ms;    /* the deletion date before the call spent anything (funds.h); 0: not noted */
    bool as_work_account;       /* `key` and the home are those of work_account.h */
    uint64_t nonce;             /* the highest that was handed out */
    struct tracker_result sent; /* of the transaction that was submitted last */
    struct dsdn_error refused;  /* the first refusal by a coordinator; code 0: none */

    /* Set by a caller whose next transactions may share a batch with this one.  Sending then does not wait, and clears it. */
    bool sends_ahead;
    struct tracker_result ahead; /* of the transaction that was last sent so */
};

/* ---- open.c ---- */

/* client_path writes the path of a file in a home.  USAGE: it is too long. */
int client_path(const char *home, const char *name, char out[AGENT_PATH_LEN], struct dsdn_error *error);

/* client_setting reads a variable of HOME/network.  *value is for free(), and NULL if it is not set. */
int client_setting(const char *home, const char *name, char **value, struct dsdn_error *error);

/* client_make_key gives a home a key unless it has one, and writes the public key.  A new one is noted in HOME/key.new. */
int client_make_key(const char *home, char hex[65], struct dsdn_error *error);
/* client_key_is_unused: the key at `path`, which is written to `hex`, is such a new one, and no command has written with it. */
bool client_key_is_unused(const char *home, const char *path, char hex[65]);

/* client_copy_in copies a caller's struct that begins with struct_size, which may be of another version.  USAGE. */
int client_copy_in(void *ours, size_t size, const void *theirs, struct dsdn_error *error);
/* client_check_out fails with USAGE unless a struct for results is NULL or has its struct_size; client_copy_out fills it. */
int client_check_out(const void *theirs, struct dsdn_error *error);
void client_copy_out(void *theirs, const void *ours, size_t size);

/* client_fail copies a failure to *error, which may be NULL, and returns its code. */
int client_fail(struct dsdn_error *error, const struct dsdn_error *why);

/* client_follower_options fills in where the log is read from, what is trusted, and how long history is kept. */
int client_follower_options(const struct dsdn_options *o, struct follower_options *follower, struct dsdn_error *error);

/* ---- agent.c ---- */

/* agent_begin starts a call: it follows the log to its end, or during an outage as far as it can (outage.h).  If it succeeds,
 * agent_end is due, which returns rc.  Calls nest, except one that writes inside one that only reads. */
int agent_begin(struct dsdn *a, enum agent_use use, struct dsdn_error *error);
/* agent_begin_light is for a call that can work on a partial state (statemachine/partial.h), without the log. */
int agent_begin_light(struct dsdn *a, enum agent_use use, struct dsdn_error *error);
int agent_end(struct dsdn *a, int rc);
void agent_disconnect(struct dsdn *a);

/* Within a call.  agent_require_full is the refusal of an outdated network. */
bool agent_is_outdated(const struct dsdn *a);
int agent_require_full(const struct dsdn *a, struct dsdn_error *error);

/* agent_turn advances the log, submissions and transfers, waiting at most wait_ms.  INTERRUPTED: the call was cancelled. */
int agent_turn(struct dsdn *a, uint32_t wait_ms, struct dsdn_error *error);

/* agent_idle reads the log between calls, without waiting.  Calling it a few times a second keeps the follower open.  After a failure
 * the next call opens it again. */
void agent_idle(struct dsdn *a);

/* agent_open_transfers is due before a transfer starts.  agent_close_transfers ends all of them, so that their buffers can be freed. */
int agent_open_transfers(struct dsdn *a, struct dsdn_error *error);
void agent_close_transfers(struct dsdn *a);
/* key: who asks the nodes.  refusals: as in struct dsdn_carry_options. */
int agent_open_transfers_as(struct dsdn *a, const struct dsdn_sign_key *key, bool refusals, struct dsdn_error *error);

/* agent_lock_file waits until it has the lock of a file in the home, which lasts until *locked is closed.  `follows`: it
 * calls agent_turn meanwhile. */
int agent_lock_file(struct dsdn *a, const char *name, bool follows, int *locked, struct dsdn_error *error);
/* Between these two, a call that only reads may submit transactions.  The follower is not reopened, so one may end as overtaken. */
int agent_lock_home(struct dsdn *a, bool follows, struct dsdn_error *error);
void agent_unlock_home(struct dsdn *a);

void client_notice(const struct dsdn_options *o, enum dsdn_notice_level level, const char *format, ...) __attribute__((format(printf, 3, 4)));
#define agent_info(a, ...) client_notice(&(a)->options, DSDN_NOTICE_INFO, __VA_ARGS__)
#define agent_warn(a, ...) client_notice(&(a)->options, DSDN_NOTICE_WARNING, __VA_ARGS__)
void agent_progress(const struct dsdn *a, const struct dsdn_progress *progress);
/* agent_confirm fails with INTERRUPTED if the user declines. */
int agent_confirm(const struct dsdn *a, const struct dsdn_price *price, struct dsdn_error *error);
/* agent_waits: `why` is NULL when the server is available. */
void agent_waits(const struct dsdn *a, struct agent_wait *w, const char *why);

/* agent_now is the time by the clock, or the log's if that is later: rent accrues while the log is idle. */
uint64_t agent_now(const struct dsdn *a);

static inline const uint8_t *agent_owner(const struct dsdn *a, const uint8_t *owner)
{
    return owner ? owner : a->key.public_key;
}

/* ---- account.c ---- */

/* client_transfer is dsdn_transfer_tokens for a caller that has the lock of writers. */
int client_transfer(struct dsdn *a, const uint8_t to[32], uint64_t units, uint64_t *fee, struct dsdn_error *error);

/* ---- submit.c ---- */

void agent_open_tracker(struct dsdn *a);

/* agent_next is an author's next nonce according to the log; agent_nonce is ours, counting those that this call has used. */
uint64_t agent_next(const struct dsdn *a, const uint8_t author[32]);
uint64_t agent_nonce(struct dsdn *a);

/* agent_check_bundle refuses a transaction that an outdated network does not take.  All that is sent passes it. */
int agent_check_bundle(const struct dsdn *a, struct dsdn_view bytes, struct dsdn_error *error);

/* agent_submit offers a fee for a bundle of our key, starts to submit it and does not wait.  AGAIN: too many are unconfirmed. */
int agent_submit(struct dsdn *a, const uint8_t *bundle, size_t len, struct dsdn_error *error);

/* These submit a transaction and wait for its end, which is then in a->sent.  They fail unless it was applied, or is soft
 * and that suffices (soft.h).  A draft's nonce is from agent_nonce.  Only agent_send_signed offers no fee. */
int agent_send_signed(struct dsdn *a, struct dsdn_view bundle, struct dsdn_error *error);
int agent_send(struct dsdn *a, const struct dsdn_draft *draft, struct dsdn_error *error);
int agent_do(struct dsdn *a, uint32_t event, const void *fields, struct dsdn_error *error);

enum { AGENT_EVENTS_MAX = 64 };
struct agent_event {
    uint32_t event;
    const void *fields;
};
int agent_do_all(struct dsdn *a, const struct agent_event *events, uint32_t cnt, struct dsdn_error *error);

/* agent_decided: the log has decided the last transaction, so the state shows whether it or an equivalent one took effect. */
bool agent_decided(const struct dsdn *a);

#endif
