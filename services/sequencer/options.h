/* options.h: the options of the program dsdn-coordinator.  The genesis decides which service runs, and so which of them may be given. */
#ifndef DSDN_SERVICES_SEQUENCER_OPTIONS_H
#define DSDN_SERVICES_SEQUENCER_OPTIONS_H

#include "log/error.h"
#include "log/json.h"
#include "services/host/options.h"

/* Settings that only `dsdn-coordinator serve` has. */
struct coordinator_api {
    bool mock; /* the coordinator also plays the nodes and users that requests name (mock.h) */
    bool has_port; /* `listen` comes from --host and --port */
    /* The fallback layers; with `fallback` they replace host.fallback. */
    bool fallback;
    const char *fallback_type;     /* "none", "quorum" or "emergency" */
    const char *quorum_validators; /* HOST:PORT,...; may be NULL */
    const char *emergency_url;     /* may be NULL */
    /* Reconciliation: posting certified batches to Celestia after an outage. */
    uint64_t reconcile_batch, reconcile_retries, reconcile_delay_ms;
    bool reconcile_parallel;
};

/* A number that is 0 selects the default, unless its comment says otherwise. */
struct coordinator_options {
    struct host_options host; /* coordinator: other coordinators, which are asked for checkpoints */
    const char *key;          /* file: the sequencer's key, or this member's own */
    const uint8_t *ns;        /* the namespace that the genesis must name; NULL: any */
    uint32_t timeout_ms;      /* of a request to the Celestia node */
    bool subscribe;           /* also listen for new blocks on a WebSocket */
    bool no_days;             /* do not write DATA/days */

    /* A ledger's keys (ledger_keys.h) */
    const uint8_t *standby; /* the public key to announce; zero: withdraw it; NULL: leave it as it is */
    uint64_t take_over;     /* the epoch that this standby may begin; 0: none */

    bool preconfirm_alone; /* ledger_preconfirm.h: also while the log names no standby */

    /* The link to a ledger's standby (ledger_standby.h, ledger_takeover.h) */
    const char *standby_address; /* HOST:PORT that this process dials as the sequencer; may be NULL */
    const char *standby_listen;  /* HOST:PORT where it listens as the standby; may be NULL */
    uint64_t take_over_after_s;  /* of the sequencer's silence; 0: never */

    /* An auditor's server of a ledger (ledger_vouching.h) */
    bool read_only;
    const char *rules;                    /* file: the changes of rules that it accepts; may be NULL */
    const char *const *trusted_approvers; /* as --trust-approver has them */
    uint32_t trusted_approver_cnt;

    /* A ledger's pool (ledger_pool.h) */
    struct dsdn_view priority_keys; /* 32 bytes each, all different */
    uint64_t batch_fuel;
    bool has_daily_cost;
    uint64_t daily_cost_utia; /* UINT64_MAX: no limit */

    /* HTTP */
    const char *listen;                /* HOST:PORT; NULL: no server */
    bool proxy;                        /* dsdn_server_options.proxy */
    const char *api_token_file;        /* of a ledger (ledger_doors.h); NULL: nobody needs a token */
    const char *public_url;            /* what GET /peers reports; NULL: derived from `listen` */
    const char *public_da;             /* a Celestia endpoint that GET /network reports; NULL: none */
    const struct coordinator_api *api; /* adds the routes of api.h; NULL: only the basic ones */

    /* Batches */
    uint32_t delay_ms;        /* the longest wait for more transactions */
    uint32_t idle_ms;         /* an empty batch after this long without one */
    bool upgrade;             /* dsdn_authority_options.upgrade */
    bool adopt_references;    /* of a ledger */
    bool adopt_approvers;     /* likewise */
    const struct approver_options *approvers; /* those to adopt; NULL: the defaults */
    uint32_t batch_events;    /* limit */
    uint64_t batch_bytes;     /* limit */
    uint32_t author_rate_kib; /* sinks/publish/pool.h */
    uint64_t gas_price_nano;  /* in 10^-9 utia; 0: the node's estimate */
    uint64_t max_gas_price_nano; /* the highest estimate that is paid; 0: the node's own limit */
    uint64_t repost_fee;      /* dsdn_submitter_options.repost_fee_max; 0: never repost early */

    /* Outages (sinks/fallback/monitor.h) */
    uint64_t warning_ms, fallback_s, emergency_s, look_ms;
    uint64_t quorum_threshold; /* percent, if above the network's */
    uint64_t drill_s;          /* between failover tests; 0: none */

    /* The faucet (faucet.h) */
    const char *faucet_key; /* file; NULL: there is none */
    uint64_t faucet_limit;  /* base units */
    uint64_t faucet_cooldown_s;

    /* Committee membership (committee.h); all NULL for a single sequencer */
    const char *committee, *share, *passphrase; /* files */
    const char *seat;                           /* HOST:PORT for the other members */
    /* A validator with this member's key (services/host/companion.h); NULL: none.  `seat` is then only announced. */
    const struct companion *validator;

    const char *bundles; /* a file of transactions to publish, or "-"; NULL: none */
    /* Not NULL: stop once all of `bundles` is in the log, and write the status here as one JSON object. */
    struct dsdn_text *once;
};

#define PUBLIC_URL_CAP 301u

/* Each refuses the options that only the other kind of log has. */
int options_check_for_ledger(const struct coordinator_options *o, struct dsdn_error *error);
int options_check_for_network(const struct coordinator_options *o, struct dsdn_error *error);

bool options_is_public_url(const char *url);
int options_check_public_url(const struct coordinator_options *o, struct dsdn_error *error);

#endif
