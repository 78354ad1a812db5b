#include "products/network/coordinator/genesis.h"

#include "adapters/avail.h"
#include "adapters/block_time.h"
#include "adapters/clear_text.h"
#include "adapters/primary.h"
#include "log/key_file.h"
#include "log/timing/block_time.h"
#include "roles/dsdn.h"
#include "products/network/coordinator/entries.h"
#include "products/network/coordinator/first_operators.h"
#include "products/network/coordinator/genesis_approvers.h"
#include "products/network/coordinator/genesis_private.h"
#include "products/network/coordinator/resilience.h"
#include "products/network/coordinator/roster.h"
#include "sinks/safety/safety.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/rules.h"
#include "views/modules/catalogue_load.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { WAIT_MS = 10000 };

__attribute__((format(printf, 3, 4))) static void notify(const struct genesis_options *o, bool important, const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (o->notice) o->notice(o->self, important, text);
}

/* An existing key file is used; a new one is for its owner only. */
static int key_of_file(const char *path, uint8_t public_key[32], struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    int rc = dsdn_key_file_read(path, &key, error);
    if (rc == DSDN_E_NOT_FOUND) rc = dsdn_key_file_make(path, &key, error);
    if (rc) return rc;
    memcpy(public_key, key.public_key, 32);
    dsdn_sign_wipe(&key);
    return DSDN_OK;
}

/* The node may have been started a moment ago.  What keeps it from answering is told at once. */
static int await_head(const struct genesis_options *o, struct dsdn_da *da, struct dsdn_da_height *height,
                      struct dsdn_error *error)
{
    const char *node = da->name;
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_da_answer answer;
    bool told = false;
    dsdn_fail(error, DSDN_E_AGAIN, "%s does not answer", node);
    for (int i = 0; i < WAIT_MS / 100 && !dsdn_da_head(da).height; i++) {
        int rc = dsdn_da_next(da, 100, height, &answer, &why);
        if (!rc || (rc == DSDN_E_AGAIN && answer == DSDN_DA_FUTURE)) continue;
        if (error) *error = why;
        if (rc != DSDN_E_AGAIN) return rc;
        if (!told) notify(o, false, "waiting for a node: %s", why.message);
        told = true;
    }
    return dsdn_da_head(da).height ? DSDN_OK : DSDN_E_AGAIN;
}

/* A layer lowers its head when it finds that the block cannot be read yet. */
static int read_head(struct dsdn_da *da, struct dsdn_da_height *height, struct dsdn_error *error)
{
    enum dsdn_da_answer answer;
    for (;;) {
        uint64_t tried = dsdn_da_head(da).height;
        int rc = dsdn_da_seek(da, tried, NULL, error);
        if (!rc) rc = dsdn_da_next(da, WAIT_MS, height, &answer, error);
        uint64_t head = dsdn_da_head(da).height;
        if (rc != DSDN_E_AGAIN || !head || head >= tried) return rc;
    }
}

static int take_chain_id(const struct genesis_options *o, struct genesis_primary *p, struct dsdn_error *error)
{
    const char *id = o->chain_id ? o->chain_id : dsdn_primary_chain_id(p->da);
    if (!id) return dsdn_fail(error, DSDN_E_USAGE, "--chain-id is needed for %s", p->da->name);
    if (snprintf(p->chain_id, sizeof p->chain_id, "%s", id) >= (int)sizeof p->chain_id)
        return dsdn_fail(error, DSDN_E_USAGE, "the chain ID is too long");
    if (o->chain_id) return DSDN_OK;
    for (const char *at = id; *at; at++)
        if (*at <= ' ' || *at > '~') return dsdn_fail(error, DSDN_E_MALFORMED, "the chain ID of %s is not a plain word", p->da->name);
    if (o->chain_prefix && strncmp(id, o->chain_prefix, strlen(o->chain_prefix)) != 0)
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "%s is on chain %s, not on %sN", p->da->name, id, o->chain_prefix);
    return DSDN_OK;
}

int genesis_open_primary(const struct genesis_options *o, struct genesis_primary *p, struct dsdn_error *error)
{
    struct dsdn_primary_options options = {.url = o->da,
                                           .token_file = o->token_file,
                                           .chain_id = o->chain_id,
                                           .from = DSDN_PRIMARY_HEAD_ONLY,
                                           .poll_ms = o->poll_ms ? o->poll_ms : 100,
                                           .timeout_ms = o->timeout_ms,
                                           .without_retries = true};
    struct dsdn_da_height height;
    memcpy(options.ns, o->ns, DSDN_NAMESPACE_LEN);
    int rc = dsdn_clear_text_check(o->da, o->token_file, error);
    if (!rc) rc = dsdn_primary_open(&options, &p->da, error);
    if (rc) return rc;
    if (p->da->token_readable) notify(o, false, "other users can read the token in %s; run chmod 600 on it", o->token_file);
    if (p->da->token_exposed) notify(o, true, "warning: " DSDN_DA_TOKEN_EXPOSED, p->da->name);
    rc = await_head(o, p->da, &height, error);
    if (!rc) rc = read_head(p->da, &height, error);
    if (!rc) rc = take_chain_id(o, p, error);
    if (rc) {
        dsdn_da_close(p->da);
        return rc;
    }
    p->newest = (struct dsdn_origin){.height = height.height, .time_ms = height.time_ms};
    memcpy(p->newest.hash, height.hash, 32);
    p->block_ms = dsdn_avail_chain(p->chain_id) ? 0 : celestia_block_time(&options, height.height);
    if (p->block_ms == UINT64_MAX) {
        notify(o, true, "warning: the node gives no older headers, so a block time of %d ms is assumed", BLOCK_TIME_USUAL);
        p->block_ms = 0;
    }
    return DSDN_OK;
}

static int find_start(const struct genesis_options *o, struct genesis_primary *p, struct dsdn_error *error)
{
    if (o->start) {
        p->newest = *o->start;
        (void)snprintf(p->chain_id, sizeof p->chain_id, "%s", o->chain_id);
        return DSDN_OK;
    }
    int rc = genesis_open_primary(o, p, error);
    if (!rc) dsdn_da_close(p->da);
    return rc;
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* What a network is for follows from the primary that it stands on.  Only one that is a devnet itself has the
 * parameters of development networks, and admits nodes by itself (coordinator.c). */
static uint8_t profile_of(const char *chain_id)
{
    return strcmp(chain_id, GENESIS_DEVNET_CHAIN) == 0 ? DSDN_PROFILE_DEVNET
           : strcmp(chain_id, "celestia") == 0         ? DSDN_PROFILE_MAINNET
                                                       : DSDN_PROFILE_TESTNET;
}

static uint8_t level_of(const struct genesis_options *o)
{
    return o->level != GENESIS_LEVEL_DEFAULT ? (uint8_t)o->level : o->profile ? 2 : 0;
}

enum {
    MEMBER_LEN = 98,   /* a `member` of log/events.def */
    VALIDATOR_LEN = 42 /* a `validator_entry` without stake and name */
};

/* The members of the quorum are validators too, without stake, so that the log records the roots that they declare. */
static void put_validators(struct dsdn_ev_genesis_declared *g, uint8_t *validators)
{
    uint32_t cnt = g->quorum_members.count;
    memset(validators, 0, (size_t)cnt * VALIDATOR_LEN);
    for (size_t i = 0; i < cnt; i++) memcpy(validators + i * VALIDATOR_LEN, g->quorum_members.items + 32 * i, 32);
    g->validators = (struct dsdn_list){validators, cnt, cnt * VALIDATOR_LEN};
}

/* The authority is a committee.  Each member stands behind its own seat, as a validator with this stake. */
static void put_committee(const struct roster *r, uint64_t stake, struct dsdn_ev_genesis_declared *g, uint8_t *seats,
                          uint8_t *validators)
{
    const struct dsdn_members *m = &r->members;
    for (uint32_t i = 0; i < m->cnt; i++) {
        uint8_t *seat = seats + (size_t)i * MEMBER_LEN, *validator = validators + (size_t)i * VALIDATOR_LEN;
        memcpy(seat, m->list[i].key, 32);
        memcpy(seat + 32, m->list[i].key, 32);
        memcpy(seat + 64, m->list[i].share, 32);
        dsdn_store16(seat + 96, m->list[i].id);
        memset(validator, 0, VALIDATOR_LEN);
        memcpy(validator, m->list[i].key, 32);
        dsdn_store64(validator + 33, stake);
    }
    g->committee = (struct dsdn_list){seats, m->cnt, m->cnt * MEMBER_LEN};
    g->validators = (struct dsdn_list){validators, m->cnt, m->cnt * VALIDATOR_LEN};
    g->committee_threshold = m->threshold;
    g->group_public = m->group_key;
    g->tss_transcript = r->transcript;
}

/* What the lists of a genesis event point into. */
struct lists {
    struct roster roster;
    uint8_t sequencer[32];
    struct parameters parameters;
    struct genesis_keys founders, quorum;
    uint8_t seats[DSDN_FROST_MEMBERS_MAX * MEMBER_LEN], validators[DSDN_FROST_MEMBERS_MAX * VALIDATOR_LEN];
};

struct dsdn_list genesis_keys_sorted(struct genesis_keys *k)
{
    qsort(k->keys, k->cnt, 32, compare_keys);
    return (struct dsdn_list){k->keys[0], k->cnt, 32 * k->cnt};
}

/* Except on a devnet, somebody has to decide which nodes take part.  A public profile leaves the choice to resilience_complete. */
static void choose_founders(const struct genesis_options *o, bool devnet, struct lists *d)
{
    struct genesis_keys *f = &d->founders;
    *f = o->founders;
    if (f->cnt || devnet) return;
    if (!o->committee && (!o->profile || o->no_recovery)) memcpy(f->keys[f->cnt++], d->sequencer, 32);
    for (; o->committee && f->cnt < d->roster.members.cnt && f->cnt < GENESIS_KEYS_MAX; f->cnt++)
        memcpy(f->keys[f->cnt], d->roster.members.list[f->cnt].key, 32);
}

static int check_key(const char *option, const uint8_t key[32], struct dsdn_error *error)
{
    char hex[65];
    if (dsdn_key_valid(key)) return DSDN_OK;
    dsdn_hex_encode(key, 32, hex);
    return dsdn_fail(error, DSDN_E_USAGE, "%s: %.8s... is not a public key; it may have a typing error, or be a secret key or a hash", option, hex);
}

static int check_keys(const struct accounts *a, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < a->validator_cnt; i++) rc = check_key(a->validators[i].source, a->validators[i].key, error);
    for (uint32_t i = 0; !rc && i < a->balance_cnt; i++) rc = check_key(a->balances[i].source, a->balances[i].key, error);
    return rc;
}

static void warn_of_value(void *self, const char *text)
{
    const struct genesis_options *o = *(const struct genesis_options **)self;
    if (o->notice) o->notice(o->self, true, text);
}

int genesis_check_safety(const struct genesis_options *o, const struct dsdn_ev_genesis_declared *g, struct dsdn_error *error)
{
    return safety_check_genesis(&(struct safety){g, .unsafe = o->unsafe, .warn = warn_of_value, .self = (void *)&o, .block_ms = o->parameters.block_ms}, error);
}

/* The sequencer would otherwise be the first to learn that its rules refuse the genesis. */
static int try_genesis_function(const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct dsdn_engine *engine = NULL;
    int rc = dsdn_engine_new(catalogue_loaded(0), &(struct dsdn_engine_options){0}, &engine, error);
    if (!rc) rc = dsdn_engine_genesis(engine, genesis->bytes, genesis->len, error);
    dsdn_engine_free(engine);
    return rc;
}

/* A ledger has only a sequencer, and starts at its catalogue's newest rules. */
static int encode_ledger(const struct genesis_options *o, struct dsdn_ev_genesis_declared *g, struct lists *d, struct dsdn_genesis *genesis,
                         struct dsdn_error *error)
{
    char name[sizeof DSDN_CATALOGUE_PREFIX + DSDN_CATALOGUE_NAME_MAX];
    bool devnet = g->chain_profile == DSDN_PROFILE_DEVNET;
    if (o->profile || o->committee || o->validators.cnt || o->emergency.cnt || o->accounts.balance_cnt || o->accounts.validator_cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "with --catalogue, a genesis has no profile, committee, validators or accounts");
    if (!catalogue_loaded(0)->rules && (o->approvers.named.cnt || o->approvers.named.threshold || o->approvers.has_notice))
        return dsdn_fail(error, DSDN_E_USAGE, "approvers need a catalogue that is declared with statemachine/declare_catalogue.h");
    if (o->founders.cnt && !catalogue_loaded(0)->genesis && (o->approvers.named.cnt || !catalogue_loaded(0)->rules))
        return dsdn_fail(error, DSDN_E_USAGE, "these rules have no genesis function, and the founders are not the approvers, so --founder would give nobody any right");
    d->founders = o->founders;
    g->founder_keys = genesis_keys_sorted(&d->founders);
    g->founder_m = (uint8_t)(d->founders.cnt ? d->founders.cnt / 2 + 1 : 0);
    (void)snprintf(name, sizeof name, DSDN_CATALOGUE_PREFIX "%s", catalogue_loaded(0)->name);
    g->profile = (struct dsdn_view){(const uint8_t *)name, strlen(name)};
    /* Even a short trial should have declared roots. */
    if (devnet && !d->parameters.chosen[DSDN_PARAMETER_attest_every]) (void)parameters_add(&d->parameters, "attest_every=10");
    d->parameters.asks_for_daily_cost = true;
    g->params = parameters_list(&d->parameters, NULL, o->protocol, devnet);
    struct dsdn_buffer with_rules = {0};
    int rc = genesis_check_safety(o, g, error);
    if (!rc && catalogue_loaded(0)->rules) {
        rc = dsdn_rules_found(catalogue_loaded(0), g, &with_rules, error);
        g->version_patch = DSDN_GENESIS_REFERENCES;
        if (!rc) rc = genesis_add_approvers(o, g, &with_rules, error);
    }
    if (!rc) rc = dsdn_genesis_encode(genesis, g, error);
    dsdn_buffer_free(&with_rules);
    if (!rc && catalogue_loaded(0)->genesis && (rc = try_genesis_function(genesis, error))) dsdn_genesis_free(genesis);
    return rc;
}

static int encode(const struct genesis_options *o, const struct profile *profile, const struct dsdn_origin *start,
                  struct lists *d, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    static const uint8_t zero[32];
    struct dsdn_ev_genesis_declared g = {
        .network_id = {(const uint8_t *)o->network, strlen(o->network)},
        .da_chain_id = {(const uint8_t *)o->chain_id, strlen(o->chain_id)},
        .da_namespace = o->ns,
        .da_start = start->height,
        .da_start_hash = start->hash,
        .version_major = (uint16_t)(o->protocol >> 32),
        .version_minor = (uint16_t)(o->protocol >> 16),
        .version_patch = (uint16_t)o->protocol,
        .chain_profile = profile ? (uint8_t)profile->chain_profile : profile_of(o->chain_id),
        .feature_level = level_of(o),
        .genesis_time = start->time_ms,
        .coordinator = o->committee ? NULL : d->sequencer,
        .tss_transcript = zero,
        .quorum_threshold_pct = o->validators.cnt ? (uint8_t)o->quorum_threshold : 0,
        .emergency_members = {o->emergency.keys[0], o->emergency.cnt, 32 * o->emergency.cnt},
    };
    bool devnet = g.chain_profile == DSDN_PROFILE_DEVNET;
    d->parameters = o->parameters;
    if (o->no_recovery && !d->parameters.chosen[DSDN_PARAMETER_rotation]) (void)parameters_add(&d->parameters, "rotation=0");
    g.params = parameters_list(&d->parameters, profile, o->protocol, devnet);
    if (catalogue_loaded(0)) return encode_ledger(o, &g, d, genesis, error);
    choose_founders(o, devnet, d);
    g.founder_keys = genesis_keys_sorted(&d->founders);
    g.founder_m = (uint8_t)(d->founders.cnt ? d->founders.cnt / 2 + 1 : 0);
    d->quorum = o->validators;
    g.quorum_members = genesis_keys_sorted(&d->quorum);
    if (o->committee)
        put_committee(&d->roster, o->stake, &g, d->seats, d->validators);
    else
        put_validators(&g, d->validators);
    int rc = check_keys(&o->accounts, error);
    if (!rc) rc = genesis_check_safety(o, &g, error);
    return rc ? rc : accounts_declare(&o->accounts, profile, !o->draft, &g, genesis, error);
}

static int check_profile(const struct genesis_options *o, const struct profile *profile, struct dsdn_error *error)
{
    const char *wrong = NULL;
    if (o->faucet && !(profile && profile->faucet))
        wrong = "--faucet needs --profile testnet or devnet; on another network, fund a faucet with --account";
    else if (o->parameters.token_nano_usd && !profile_is_public(profile))
        wrong = "--token-usd needs a --profile other than devnet";
    else if (!profile)
        wrong = o->draft ? "--draft needs --profile" : NULL;
    else if (!level_of(o))
        wrong = "--profile needs --feature-level 1 or 2: level 0 has no tokens";
    else if (profile->chain_profile == DSDN_PROFILE_DEVNET && o->chain_id && profile_of(o->chain_id) != DSDN_PROFILE_DEVNET)
        wrong = "--profile devnet needs --chain-id " GENESIS_DEVNET_CHAIN ": its times are too short for Celestia";
    return wrong ? dsdn_fail(error, DSDN_E_USAGE, "%s", wrong) : DSDN_OK;
}

static int check(const struct genesis_options *o, const struct profile *profile, struct dsdn_error *error)
{
    int rc = check_profile(o, profile, error);
    if (rc) return rc;
    if (o->operators.cnt && (o->draft || catalogue_loaded(0)))
        return dsdn_fail(error, DSDN_E_USAGE, "--operator is not for a draft or a ledger");
    if ((o->accounts.balance_cnt || o->accounts.validator_cnt) && !level_of(o))
        return dsdn_fail(error, DSDN_E_USAGE, "%s needs --feature-level 1 or 2: level 0 has no tokens",
                         o->accounts.balance_cnt ? "--account" : "--staked");
    return o->chain_id ? dsdn_namespace_check(o->ns, o->chain_id, error) : DSDN_OK;
}

/* The named members of the quorum set, or else the keys that could become members. */
static uint32_t quorum_size(const struct genesis_options *o, const struct dsdn_members *committee)
{
    if (o->validators.cnt) return o->validators.cnt;
    uint32_t cnt = committee->cnt + o->accounts.validator_cnt;
    for (uint32_t i = 0; i < o->accounts.validator_cnt; i++)
        for (uint32_t m = 0; m < committee->cnt; m++) cnt -= dsdn_equal32(o->accounts.validators[i].key, committee->list[m].key);
    return cnt;
}

int genesis_create(const struct genesis_options *o, struct genesis_created *created, struct dsdn_error *error)
{
    struct genesis_primary primary = {.da = NULL};
    struct genesis_options on_chain = *o;
    on_chain.chain_id = primary.chain_id;
    if (catalogue_loaded(0)) on_chain.protocol = catalogue_loaded(0)->version;
    bool recovers = !o->draft && !catalogue_loaded(0); /* from the loss of a key */
    const struct profile *profile = NULL;
    struct dsdn_genesis genesis;
    struct genesis_draft draft;
    struct lists *d = calloc(1, sizeof *d);
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc = dsdn_catalogue_version(&dsdn_catalogue, o->protocol, error);
    if (!rc) rc = genesis_check_protocol(o->protocol, error);
    if (!rc && catalogue_loaded(0)) rc = genesis_check_path(o->output, error); /* before any key is made */
    if (!rc) rc = genesis_check_privacy(o, error);
    if (!rc && o->profile) rc = profile_find(o->profile, &profile, error);
    if (!rc && o->committee) rc = roster_read(o->committee, &d->roster, error);
    if (!rc && recovers && profile_is_public(profile) && quorum_size(o, &d->roster.members) < RESILIENCE_MEMBERS_MIN)
        on_chain.no_recovery = true; /* rotation among so few would only add keys that must not be lost */
    on_chain.accounts.equips_members = !on_chain.no_recovery;
    if (!rc) rc = check(o, profile, error);
    if (!rc) rc = find_start(o, &primary, error);
    if (!o->start) on_chain.parameters.block_ms = primary.block_ms;
    if (!rc && !o->chain_id) rc = check(&on_chain, profile, error);
    if (!rc && !o->committee) rc = key_of_file(o->key, d->sequencer, error);
    if (!rc) rc = encode(&on_chain, profile, &primary.newest, d, &genesis, error);
    free(d);
    if (rc) return rc;
    if (recovers) rc = resilience_complete(&genesis, on_chain.no_recovery, error);
    if (!rc && recovers) rc = resilience_guard(&genesis, profile, o->parameters.chosen[DSDN_PARAMETER_stake_min_validator], error);
    if (!rc && recovers) rc = first_operators_list(&genesis, &o->operators, error);
    if (!rc && recovers && !o->no_recovery) rc = resilience_check(&genesis.event, profile, error);
    if (!rc) rc = o->is_private ? genesis_save_private(o, &genesis, error) : genesis_save(o->output, &genesis, o->draft ? profile : NULL, error);
    if (!rc && recovers) resilience_warn(&genesis.event, o);
    if (!rc && catalogue_loaded(0) && genesis.event.chain_profile != DSDN_PROFILE_DEVNET)
        notify(o, true, "warning: back up %s; if it is lost before you have announced a --standby, the ledger ends", o->key);
    if (o->draft) genesis_draft_init(&draft, profile, &genesis);
    memcpy(created->hash, o->draft ? draft.hash : genesis.hash, 32);
    created->da_start = primary.newest.height;
    memcpy(created->chain_id, primary.chain_id, sizeof created->chain_id);
    dsdn_genesis_free(&genesis);
    return rc;
}
