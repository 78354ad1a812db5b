/* owned.h: one service during one of its owner's commands.
 *
 * Its bucket says what should run, and where.  A change first reaches the nodes, and is committed once the
 * server answers.  Whatever happens, the nodes and the contracts are then brought in line with the bucket.
 * Amounts are base units. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_OWNED_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_OWNED_H

#include "products/compute/client/deploy/service/plan.h"
#include "products/compute/client/deploy/service/service.h"
#include "products/compute/client/deploy/service/version.h"
#include "products/compute/client/deploy/store.h"
#include "client/money/service_costs.h"
#include "products/compute/client/work/layer_reads.h"
#include "products/compute/client/work/privacy_consent.h"
#include "roles/book/queries.h"
#include "products/compute/images/manifest.h"
#include "products/compute/service/places.h"
#include "views/tokens.h"

enum { OWNED_NODES_MAX = 32, OWNED_SECRETS_MAX = 32 << 10, OWNED_FILE_CAP = 96, OWNED_SHORT_CAP = 17 };
enum { OWNED_CONFLICTS_CAP = 240 };
enum { OWNED_MAX_PRICE = 100000000 /* one token an hour, unless `max_price` is set */ };

/* For the arguments of messages. */
#define OWNED_TOKENS(units) cli_tokens_text((units), (char[CLI_TOKENS_LEN]){0})
#define OWNED_DATE(s, ms)   report_date((s)->client->words, (ms), (char[REPORT_DATE_LEN]){0})
#define OWNED_NODE(node)    owned_short_id((node), (char[OWNED_SHORT_CAP]){0})

struct owned {
    struct dsdn *client;
    struct deploy_options options;
    char name[DEPLOY_NAME_CAP];
    char label[SERVICE_NAME_MAX + 1]; /* unique for the key: NAME, or NAME@SPACE */
    uint8_t id[32];
    struct dsdn_sign_key data_key;
    uint32_t key_number, key_cnt; /* of data_key, and of those that the log knows (payer.c) */
    uint32_t days; /* of the contracts, as asked; options.days is for rent, which has to outlast them */
    int lock;      /* -1: it is only read */

    /* From owned_load.  The caller of owned_roll_out changes the second group. */
    bool deployed; /* as a service */
    struct service_listing listed; /* with the present places */
    struct service_listing recorded; /* with those that the owner has named */
    struct bucket_version replaced;
    uint64_t commit_fee;
    uint8_t variables_hash[32], outbound_hash[32]; /* of the deployed version */
    struct service_description *running; /* from owned_open_current; NULL: unknown */
    uint8_t lease_holder[32];            /* likewise: the last node that has written /data; zero: unknown */

    struct deployment deployment;
    struct service_version version; /* without a manifest if it cannot be read */
    struct dsdn_buffer secrets;     /* from owned_read_secrets; as in struct service_body */
    bool creates_data, unattended;
    uint32_t planned_cnt; /* the nodes of the last plan; 0: there was none */
    /* Of a deployment.  The first: its layers and other files, until the plan has been fitted to `max_cost`.
     * The second: the memory may be chosen, and is at least this; 0: the project sets it. */
    uint64_t file_bytes, least_memory_mb;
    struct layer_reads layer_reads; /* of a deployment, until they are paid; the plan sets the readers */
    const char *taken_over; /* a value of DSDN_KEEP whose files the next guest gets in any case, or NULL */
    uint8_t pinned[32];     /* a node that plans keep for as long as its contract allows; zero: none */
    bool was_refused;       /* by the last owned_check_stop */
    uint64_t named_hash;    /* of the files that it has last named */
    uint8_t ran_on[32];     /* the node of the last contact_run */
    uint8_t checked_on[32]; /* the same for the last check */
    char check_word[24];    /* with which that node's log reports the stop after the check; "": it will not */
    bool seeks_calls;       /* a plan may leave a node because it refuses the hosts of `outbound` */
    bool only_renews;       /* a plan may keep a node whose operator was never chosen */
    bool has_new_choice;    /* of operators, which is not committed yet */
    bool has_declined;      /* a question about an operator, so no other is put */
    const struct services_consent *consent; /* NULL: the command gives up no confirmed write */
    bool is_left_down;      /* by the last owned_while_stopped */
    bool stays_stopped; /* a step of owned_while_stopped has left it unknown what may be started */

    /* What this command has learned from nodes. */
    struct owned_node {
        uint8_t id[32];
        enum slot_health health;
        enum slot_calls calls;
    } nodes[OWNED_NODES_MAX];
    uint32_t node_cnt;
    bool has_live_holder; /* one that is known to have the service has answered */
    uint64_t generation; /* the highest */
    bool has_come_up, lacked_memory; /* what became of the last one that it has signed */
    char conflicts[OWNED_CONFLICTS_CAP]; /* files that both it and the program have changed */
};

/* ---- owned.c ---- */

/* owned_init uses neither the disk nor the network.  owned_open also locks the service if it `writes`, and
 * loads it.  owned_close is due after a failure too, and returns rc. */
int owned_init(struct owned *s, struct dsdn *client, const struct deploy_options *options,
               struct dsdn_error *error);
int owned_open(struct owned *s, struct dsdn *client, const struct deploy_options *options, bool writes,
               struct dsdn_error *error);
int owned_close(struct owned *s, int rc);
/* Whether another command of this home has the service open for writing. */
bool owned_is_being_changed(const struct owned *s);
int owned_load(struct owned *s, struct dsdn_error *error);
int owned_check_deployed(const struct owned *s, struct dsdn_error *error);
int owned_check_running(const struct owned *s, struct dsdn_error *error);
int owned_read_version(struct store *store, struct bucket *bucket, struct service_version *version,
                       struct dsdn_error *error);
/* owned_commit makes the bucket hold the deployment and the version.  EXISTS: it has changed since it was
 * loaded. */
int owned_commit(struct owned *s, struct dsdn_error *error);
/* owned_shielded runs a step that must not be left half done, whether or not the command is cancelled. */
int owned_shielded(struct owned *s, int (*step)(struct owned *s, void *argument, struct dsdn_error *error),
                   void *argument, struct dsdn_error *error);

/* The reverse of `label`. */
void owned_split_label(const char *label, char name[DEPLOY_NAME_CAP], uint32_t *space);
const char *owned_short_id(const uint8_t id[32], char out[OWNED_SHORT_CAP]);
bool owned_lists(const struct service_listing *listing, const uint8_t node[32]);
enum slot_health owned_health(const struct owned *s, const uint8_t node[32]);
void owned_set_health(struct owned *s, const uint8_t node[32], enum slot_health health);
enum slot_calls owned_calls(const struct owned *s, const uint8_t node[32]);
void owned_set_calls(struct owned *s, const uint8_t node[32], enum slot_calls calls);

static inline void owned_mark_routine(const struct owned *s, bool begins)
{
    if (s->options.routine) s->options.routine(s->options.self, begins);
}

static inline const struct dsdn_state *owned_state(const struct owned *s)
{
    return follower_state(&s->client->follower);
}

/* ---- unrecorded.c ---- */

/* owned_open_current is owned_open for writing.  It also records a version that came up after its `deploy`
 * was cut off, so that no command brings older code back on the data of that version. */
int owned_open_current(struct owned *s, struct dsdn *client, const struct deploy_options *options,
                       struct dsdn_error *error);

/* ---- contracts.c ---- */

/* Within a call: the service's running contracts, including those that an interrupted command has bought. */
uint32_t owned_contracts(const struct owned *s, struct dsdn_row_contract contracts[OWNED_NODES_MAX]);
uint64_t owned_contract_end(const struct owned *s, const struct dsdn_row_contract *k);
uint32_t owned_hours_left(const struct owned *s, const struct dsdn_row_contract *k);
/* owned_buy sets the places of the deployment.  AGAIN: an offer has been taken meanwhile. */
int owned_buy(struct owned *s, const struct slot_plan *plan, struct dsdn_error *error);
/* owned_cancel_unlisted ends the contracts that the bucket does not list, and has the others renewed. */
int owned_cancel_unlisted(struct owned *s, struct dsdn_error *error);

/* ---- renewals.c; all but owned_limit_renewals and owned_tell_limits work within a call ---- */

void owned_order(const struct owned *s, uint8_t order[32]);
/* The highest price at which a slot of today's price is renewed, and the limit for 30 days of it. */
uint64_t owned_renewal_price(const struct owned *s, uint64_t price);
uint64_t owned_renewal_limit(uint64_t price);
/* owned_set_renewals brings the renewals in line with `listed`. */
int owned_set_renewals(struct owned *s, struct dsdn_error *error);
/* It includes owned_wake_renewals, which has vacant ones search now if the account can pay. */
int owned_wake_renewals(struct owned *s, struct dsdn_error *error);
/* owned_limit_renewals is due between owned_buy and a description: nodes hand that to whomever a renewal
 * names, so none may still lead to a node that is neither chosen nor among the deployment's places. */
int owned_limit_renewals(struct owned *s, struct dsdn_error *error);
struct owned_renewals {
    uint32_t cnt, vacant_cnt;
    uint64_t limit, price; /* of all, and the highest */
    uint64_t wakes_ms; /* the next search of one that needs waking; 0: none does */
    bool takes_any_node;   /* as a successor */
    bool is_outbid;        /* a node asks for more, and will be left */
};
struct owned_renewals owned_renewals(const struct owned *s);
/* owned_tell_limits says what the log will take from the account. */
void owned_tell_limits(struct owned *s);

/* ---- payer.c; all but the first work within a call ---- */

void owned_use_key(struct owned *s, uint32_t number);
void owned_find_key(struct owned *s);
/* owned_follow_holders brings a record's places and holders up to date with the log. */
void owned_follow_holders(const struct owned *s, struct service_listing *listing);
void owned_add_holder(struct service_listing *listing, const uint8_t node[32]);
/* A node that has the present key and no place; NULL: there is none. */
const uint8_t *owned_former_holder(const struct owned *s);
void owned_warn_of_key(const struct owned *s);
/* 0: our account is not the payer. */
uint64_t owned_data_limit(const struct owned *s);
uint64_t owned_data_drawable(const struct owned *s);
/* 0 removes the payer.  The same transaction removes it from the space `replaced`, which may be NULL. */
int owned_set_data_limit(struct owned *s, uint64_t limit, const uint8_t *replaced, struct dsdn_error *error);

/* ---- operators.c; all but owned_check_places work within a call ---- */

/* The version's choice, with the home's answers. */
struct consent owned_consent(const struct owned *s);
/* owned_settle_choice also applies --on, and puts the result into the version. */
int owned_settle_choice(struct owned *s, struct consent *c, struct dsdn_error *error);
bool owned_can_ask(const struct owned *s, const struct consent *c);
/* owned_ask_about adds the node's operator to the choice and the home's answers, or sets has_declined. */
int owned_ask_about(struct owned *s, struct consent *c, const uint8_t node[32], struct dsdn_error *error);
/* The node is listed, and has the secrets already or is getting them from the other node. */
bool owned_has_service(const struct owned *s, const uint8_t node[32]);
/* A node has answered that it runs the service, or stands by. */
void owned_note_running(struct owned *s, const uint8_t node[32]);
/* owned_check_places is due before a command without a plan changes anything.  It may ask.  USAGE. */
enum owned_news { OWNED_NOTHING_NEW, OWNED_NEW_CONTENT };
int owned_check_places(struct owned *s, enum owned_news news, struct dsdn_error *error);
/* What a description for the deployment's places may contain.  USAGE: it must not be made. */
int owned_secrets_for_places(const struct owned *s, struct dsdn_view *secrets, struct dsdn_error *error);
void owned_warn_of_operators(const struct owned *s);

/* ---- choose.c ---- */

/* owned_choose plans with nodes of chosen operators that answer, and states the price.  It pays nothing. */
int owned_choose(struct owned *s, struct slot_plan *plan, struct dsdn_error *error);

/* ---- terms.c; the first two work within a call ---- */

/* owned_fit_max_cost sets the version's `max_price` and `save_limit` so that they keep to `max_cost`, with
 * nodes that cost up to `price` today.  INCOMPLETE: no values do. */
int owned_fit_max_cost(struct owned *s, uint64_t price, struct dsdn_error *error);
/* INCOMPLETE, USAGE: the network or the settings cannot give the deployment's tier. */
int owned_check_tier(const struct owned *s, struct dsdn_error *error);
/* Says what a service without a standby risks. */
void owned_tell_one_disk(const struct owned *s);

/* ---- funds.c: the space of /data.  Those without `error` work within a call. ---- */

bool owned_has_data(const struct owned *s);
bool owned_has_bucket(const struct owned *s, const char *name);
uint64_t owned_data_balance(const struct owned *s);
/* When it is deleted for lack of rent; UINT64_MAX: never. */
uint64_t owned_data_end(const struct owned *s);
/* For a day in which /data changes all the time, with deposits. */
uint64_t owned_busy_day_fees(const struct owned *s);
/* What is to be transferred: a space that draws needs only the gas for that. */
uint64_t owned_data_need(const struct owned *s);
/* The limit that it should have while the service runs, or while it does not. */
uint64_t owned_wanted_limit(const struct owned *s, bool runs);
/* The least with which a service can keep its data, and save a few times a day. */
uint64_t owned_least_limit(const struct owned *s);
int owned_fund_data(struct owned *s, struct dsdn_error *error);
/* owned_pay_data_rent has the rent renew from our account.  On an outdated network it pays ahead instead. */
int owned_pay_data_rent(struct owned *s, struct dsdn_error *error);
/* owned_tell_data_funds says what the key of /data holds. */
void owned_tell_data_funds(struct owned *s);
/* owned_refund_data takes the balance back, and if it `deletes` /data, also the rent. */
int owned_refund_data(struct owned *s, bool deletes, struct dsdn_error *error);
/* owned_retire_keys does that for the last keys before the present one, and with `all` for later ones. */
int owned_retire_keys(struct owned *s, bool all, struct dsdn_error *error);

/* ---- files.c: layers and secrets are private files of the owner, named service:LABEL:KIND ---- */

const char *owned_file_name(const struct owned *s, const char *kind, char out[OWNED_FILE_CAP]);
/* owned_delete_files deletes those of a kind ("": all), except one object, which may be NULL.  So may cnt. */
int owned_delete_files(struct owned *s, const char *kind, const uint8_t *except, size_t *cnt,
                       struct dsdn_error *error);
/* owned_tidy_layers deletes those that no kept version needs and that were stored before a time.  A failure
 * is a warning. */
void owned_tidy_layers(struct owned *s, uint64_t before_ms);
/* At least the size for which one copy of a file pays rent, with its tags and its manifest. */
static inline uint64_t owned_paid_bytes(uint64_t size)
{
    enum { TAG_SHARE = 1024, SMALL_CHUNKS = 512 << 10 };
    return size + size / TAG_SHARE + SMALL_CHUNKS;
}
/* The sum of that for all of them. */
int owned_measure_files(struct owned *s, uint64_t *paid_bytes, struct dsdn_error *error);
/* `key` is that of an object's row.  Within a call. */
bool owned_is_stored(const struct owned *s, const uint8_t key[32]);
/* owned_check_layers fails if nodes could not fetch the version. */
int owned_check_layers(const struct owned *s, struct dsdn_error *error);

/* report.c */
void owned_write_link(const struct owned *s, char link[SERVICES_LINK_CAP]);
void owned_warn_of_moves(const struct owned *s, const struct service_status *active);
void owned_warn_of_data(const struct owned *s, const struct service_status *active);
/* Has the active node save /data, and waits for that. */
int owned_save(struct owned *s, struct dsdn_error *error);

/* secrets.c */
int owned_write_secrets(struct owned *s, struct dsdn_error *error);
int owned_read_secrets(struct owned *s, struct dsdn_error *error);

/* ---- reminders.c ---- */

struct owned_note {
    uint64_t running;
    uint64_t commit_fee;
    uint64_t funded_ms;  /* until then, honest nodes cannot have used up the last transfer */
    uint64_t generation; /* the last one that was known to match the bucket and the secrets */
};
bool owned_read_note(const struct owned *s, struct owned_note *note);
/* NULL removes it. */
void owned_write_note(const struct owned *s, const struct owned_note *note);
void owned_remember(const struct owned *s, bool running);
void owned_remember_generation(const struct owned *s, uint64_t generation);
void owned_noted_labels(const struct dsdn *client, struct word_list *labels);

/* ---- rollout.c ---- */

/* owned_prepare checks that the service could start, and reads its secrets. */
int owned_prepare(struct owned *s, struct dsdn_error *error);

/* What is new besides, perhaps, the places.  With all but the first, the server has to answer. */
enum owned_change { OWNED_PLACES, OWNED_RESTART, OWNED_SECRETS, OWNED_VERSION };
/* owned_roll_out carries a plan out, and commits.  After a failure it restores what the bucket has. */
int owned_roll_out(struct owned *s, struct slot_plan *plan, enum owned_change change,
                   struct dsdn_error *error);
/* owned_restart (launch.c) also makes the plan. */
int owned_restart(struct owned *s, enum owned_change change, struct dsdn_error *error);
int owned_await_server(struct owned *s, struct dsdn_error *error);
/* owned_resume has the listed nodes run the service, and waits for the server. */
int owned_resume(struct owned *s, struct dsdn_error *error);
/* owned_await_takeover returns when no standby is about to replace a silent node.  A standby that is stopped
 * earlier drops the changes that only it has. */
int owned_await_takeover(struct owned *s, struct dsdn_error *error);
/* owned_while_stopped has the nodes save /data and stop, runs the step, and starts them again whatever its
 * result.  The contracts stay.  The secrets have been read.  It begins with owned_check_stop. */
int owned_while_stopped(struct owned *s, int (*step)(struct owned *s, void *argument, struct dsdn_error *error),
                        void *argument, struct dsdn_error *error);
/* owned_release ends all contracts, and waits until the nodes have saved /data and stopped. */
int owned_release(struct owned *s, struct dsdn_error *error);

#endif
