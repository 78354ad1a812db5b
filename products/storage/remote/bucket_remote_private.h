/* bucket_remote_private.h: what the files of bucket_remote.h share. */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_REMOTE_PRIVATE_H
#define DSDN_STORAGE_REMOTE_BUCKET_REMOTE_PRIVATE_H

#include "net/lines.h"
#include "products/storage/remote/bucket_ahead.h"
#include "products/storage/remote/bucket_census.h"
#include "products/storage/remote/bucket_parts.h"
#include "products/storage/remote/bucket_remote.h"
#include "products/storage/remote/payer.h"
#include "services/host/tracker.h"
#include "sinks/tails/network.h"
#include "sinks/transfer/away.h"
#include "sinks/transfer/exchange.h"
#include "sinks/transfer/pace.h"

struct remote_payment {
    uint64_t rent, fees;
    uint64_t drawn; /* from the payer, before anything is paid */
    uint64_t kept; /* the part of the rent that keeps the lease's date */
};

/* The space knows only of its own transactions, and they replace the others. */
enum remote_purpose { FOR_SPACE, FOR_RENEWAL, FOR_DOUBTS };

enum { REMOTE_DOUBTS_MAX = 16, REMOTE_FINDS_MAX = 61 };

struct remote {
    struct remote_options options;
    struct bucket_remote calls;
    struct payer payer;
    bool ended; /* something has, since the last turn */
    uint64_t transactions, fetched_bytes, pushed_bytes;

    struct fetching *fetches;
    struct pushing *pushes;
    struct checking *checks;
    struct tail_network tails;
    struct tail_transfer *tail_transfers;
    struct away_list away;                  /* nodes that did not take a push */
    struct away_list slow;                  /* nodes whose pieces are better decoded */
    uint64_t piece_begun_ms, piece_took_ms; /* of the last range of a piece that its holder delivered */
    struct {
        uint64_t measured_ms;
        uint32_t leaves;          /* of volumes, sent since then */
        uint64_t narrow_until_ms; /* not 0: it has room for one stream */
        struct line_pace pace;
    } line;
    struct remote_find {
        uint64_t id; /* of a pack or volume */
        uint32_t page;
    } finds[REMOTE_FINDS_MAX]; /* where recent fetches have succeeded */
    struct censuses censuses;
    struct known_volumes known;

    struct tracker tracker;
    enum remote_purpose purpose; /* of the last transaction */
    struct remote_doubt {
        uint8_t chunk[32], node[32];
    } doubts[REMOTE_DOUBTS_MAX]; /* replicas that have failed a challenge */
    uint32_t doubt_cnt;
    struct dsdn_error result; /* of the space's last one */
    uint64_t submissions_ended;
    char unavailable[256]; /* why no coordinator takes it; "": one does */
    uint64_t renew_ms;     /* when the lease is checked next */
    struct dsdn_error trouble;

    struct remote_payment payment; /* of the last transaction */
    bool prepays_briefly;             /* see bucket_spending.h */
    char server[BUCKET_NAME_MAX + 1]; /* likewise; "": it is none */
    uint64_t reserved; /* for locks that the space has accepted */
    struct dsdn_trouble near_limit, without_payer;
    struct remote_dates dates;
    uint64_t dates_due_ms; /* by clock_ticks: when they are computed again */
    uint64_t kept, kept_balance; /* what a service has spent on keeping the date since its balance last rose,
                                    and that balance now */
    uint64_t told_ms;            /* the date that a service compares with, so that small moves add up */

    /* After remote_open_on_host. */
    struct host *host;
    const char *funding; /* of remote_open_beside; otherwise NULL */
    const struct dsdn_lines *lines;
    struct workers *hashers; /* NULL until a leaf arrives */
    struct dsdn_exchange exchange;
    struct read_payer *reads;       /* NULL without a key */
    struct dsdn_sign_key anonymous; /* asks the nodes if there is no key */
};

static inline const struct dsdn_state *remote_state(const struct remote *r)
{
    return follower_state(r->options.follower);
}

static inline bool remote_is_live(const struct remote *r)
{
    return !r->options.live || r->options.live(r->options.self);
}

/* ---- bucket_remote.c ---- */

/* "pack ID", or "volume ID" unless that is 0. */
struct remote_label {
    char text[24];
};
struct remote_label remote_label(uint64_t pack, uint64_t volume);
/* The row of a pack's container, even one that is gone; or DSDN_NO_ROW. */
uint32_t remote_container_row(const struct dsdn_state *s, const struct bucket_id *bucket, uint64_t pack);
/* The row of a pack's chunk, even one that is to go; or DSDN_NO_ROW. */
uint32_t remote_chunk_row(const struct dsdn_state *s, const struct bucket_id *bucket, uint64_t pack);
/* The highest that the log has of the space's key. */
uint64_t remote_nonce(const struct remote *r);

/* ---- bucket_volumes.c ---- */

void remote_volumes_open(struct remote *r);
/* The row of a volume's object, even one that is gone; or DSDN_NO_ROW. */
uint32_t remote_volume_row(const struct dsdn_state *s, const struct bucket_id *bucket, uint64_t id);
/* The table of chunks, with at least the bucket's loose packs.  A light client leaves out the rest of a large
 * space. */
const struct dsdn_table *remote_chunks_with_packs(const struct dsdn_state *s, const struct bucket_id *bucket);
/* The chunk in a slot, unless it is to go.  Both it and `object` may be DSDN_NO_ROW. */
uint32_t remote_standing_chunk(const struct dsdn_state *s, uint32_t object, uint32_t index);

/* ---- bucket_fetch.c and bucket_check.c, which bucket_transfers.c drives ---- */

void remote_fetches_open(struct remote *r);
bool remote_fetches_take(struct remote *r, const struct dsdn_client_out *out);
void remote_fetches_turn(struct remote *r, uint64_t now_ms);
void remote_fetches_close(struct remote *r);

void remote_checks_open(struct remote *r);
bool remote_checks_take(struct remote *r, const struct dsdn_client_out *out);
void remote_checks_turn(struct remote *r, uint64_t now_ms);
void remote_checks_close(struct remote *r);

/* ---- bucket_tails.c.  Writers and readers of tails are closed before the remote. ---- */

void remote_tails_open(struct remote *r);
bool remote_tails_take(struct remote *r, const struct dsdn_client_out *out);

/* ---- bucket_transfers.c ---- */

void remote_transfers_open(struct remote *r);
void remote_transfers_turn(struct remote *r, uint64_t now_ms);
void remote_transfers_close(struct remote *r);

/* ---- bucket_submit.c ---- */

void remote_submit_open(struct remote *r);
/* remote_doubt has the log request a proof of a replica, if its rules allow that now.  Without one, the replica is rebuilt elsewhere. */
void remote_doubt(struct remote *r, const uint8_t chunk[32], const uint8_t node[32]);
void remote_submit_turn(struct remote *r, uint64_t now_ms);

/* ---- bucket_rent.c ---- */

/* What a transaction adds. */
struct remote_cost {
    uint64_t bytes;           /* that rent is charged for, over all copies */
    uint8_t container_copies; /* the most of a new container; 0: there is none */
    bool declares;            /* anything: the log then asks for rent */
    uint64_t fees;            /* for rows and proofs */
    uint64_t gas;             /* of its events */
};

void remote_rent_open(struct remote *r);
void remote_cost_pack(const struct remote *r, uint32_t size, uint8_t copies, struct remote_cost *cost);
void remote_cost_object(const struct remote *r, struct remote_cost *cost);
/* remote_cost_lock also returns the most that the event may charge. */
uint64_t remote_cost_lock(const struct remote *r, const struct dsdn_row_object *object, uint64_t until_ms,
                          struct remote_cost *cost);
/* remote_rent_due sets what this transaction pays.  INCOMPLETE: the balance is too low for it. */
int remote_rent_due(struct remote *r, const struct remote_cost *cost, struct remote_payment *payment,
                    struct dsdn_error *error);
/* remote_rent_paid counts r->payment, whose transaction was applied. */
void remote_rent_paid(struct remote *r);
/* remote_rent_renewal sets *units to what a renewal pays now.  INCOMPLETE: that is less than the lease needs. */
int remote_rent_renewal(const struct remote *r, uint64_t *units, struct dsdn_error *error);
/* remote_refill is what an idle service draws now, so that it can always pay for gas and reads.  It also
 * warns of the limit. */
uint64_t remote_refill(struct remote *r);
/* The rent that is paid beyond the remote's days, and that the log would give back. */
uint64_t remote_rent_surplus(const struct remote *r);
uint64_t remote_balance(const struct remote *r);

#endif
