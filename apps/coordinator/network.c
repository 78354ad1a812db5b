#include "apps/coordinator/network.h"

#include "services/coordinator/roster.h"
#include "services/coordinator/stream.h"
#include "adapters/primary.h"
#include "log/genesis.h"
#include "log/hash.h"
#include "log/key_file.h"
#include "roles/dsdn.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum { WAIT_MS = 10000, OWNERS = 16, CHUNK_BYTES = 1 << 20, LEAF_BYTES = 4096 };

/* ---- init ---- */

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

/* A da names the height that it was asked for; here it was asked for none. */
static void name_no_height(struct dsdn_error *error)
{
    char prefix[48];
    int len = snprintf(prefix, sizeof prefix, "height %llu: ", (unsigned long long)INT64_MAX);
    if (error && len > 0 && strncmp(error->message, prefix, (size_t)len) == 0)
        memmove(error->message, error->message + len, strlen(error->message + len) + 1);
}

/* The node may have been started a moment ago.  What keeps it from answering is told at once. */
static int await_head(struct dsdn_da *da, bool quiet, struct dsdn_da_height *height,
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
        name_no_height(&why);
        if (error) *error = why;
        if (rc != DSDN_E_AGAIN) return rc;
        if (!told && !quiet) fprintf(stderr, "dsdn-coordinator: waiting for a node: %s\n", why.message);
        told = true;
    }
    return dsdn_da_head(da).height ? DSDN_OK : DSDN_E_AGAIN;
}

/* The primary's newest header, as the node says: whoever makes a network decides what it begins with. */
static int newest_header(const struct options *o, struct dsdn_da_height *height, struct dsdn_error *error)
{
    struct dsdn_primary_options options = {.url = o->da.url,
                                           .token_file = o->token_file,
                                           .chain_id = o->chain_id,
                                           .from = INT64_MAX,
                                           .poll_ms = 100,
                                           .timeout_ms = o->timeout_ms,
                                           .without_retries = true};
    struct dsdn_da *da;
    enum dsdn_da_answer answer;
    memcpy(options.ns, o->da.ns, DSDN_NAMESPACE_LEN);
    int rc = dsdn_primary_open(&options, &da, error);
    if (rc) return rc;
    if (da->token_readable && !o->quiet)
        fprintf(stderr, "dsdn-coordinator: others can read the token in %s; chmod 600 it\n", o->token_file);
    if (da->token_exposed)
        fprintf(stderr, "dsdn-coordinator: warning: " DSDN_DA_TOKEN_EXPOSED "\n", da->name);
    rc = await_head(da, o->quiet, height, error);
    if (!rc) rc = dsdn_da_seek(da, dsdn_da_head(da).height, NULL, error);
    if (!rc) rc = dsdn_da_next(da, WAIT_MS, height, &answer, error);
    dsdn_da_close(da); /* what is used of *height is no pointer */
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
    return strcmp(chain_id, NETWORK_DEVNET_CHAIN) == 0 ? DSDN_PROFILE_DEVNET
           : strcmp(chain_id, "celestia") == 0         ? DSDN_PROFILE_MAINNET
                                                       : DSDN_PROFILE_TESTNET;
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

/* coordinator: the authority's key; NULL: it is the committee of r. */
static int write_genesis(const struct options *o, const struct dsdn_da_height *start, const uint8_t *coordinator,
                         const struct roster *r, struct dsdn_error *error)
{
    static uint8_t seats[DSDN_FROST_MEMBERS_MAX * MEMBER_LEN], backers[DSDN_FROST_MEMBERS_MAX * VALIDATOR_LEN];
    static const uint8_t zero[32];
    uint32_t founder_cnt = o->founder_cnt;
    uint8_t founders[FOUNDERS_MAX][32], validators[FOUNDERS_MAX][32];
    struct dsdn_genesis genesis;
    struct dsdn_text text;
    struct dsdn_ev_genesis_declared g = {
        .network_id = {(const uint8_t *)o->network, strlen(o->network)},
        .da_chain_id = {(const uint8_t *)o->chain_id, strlen(o->chain_id)},
        .da_namespace = o->da.ns,
        .da_start = start->height,
        .da_start_hash = start->hash,
        .version_major = (uint16_t)(o->protocol >> 32),
        .version_minor = (uint16_t)(o->protocol >> 16),
        .version_patch = (uint16_t)o->protocol,
        .chain_profile = profile_of(o->chain_id),
        .feature_level = (uint8_t)o->level,
        .allocations = accounts_list(&o->accounts),
        .genesis_time = start->time_ms,
        .coordinator = coordinator,
        .tss_transcript = zero,
    };
    if (!coordinator) put_committee(r, o->stake, &g, seats, backers);
    memcpy(founders, o->founders, sizeof founders);
    bool devnet = g.chain_profile == DSDN_PROFILE_DEVNET;
    struct parameters params = o->parameters;
    g.params = parameters_list(&params, o->protocol, devnet);
    if (!devnet && !founder_cnt && coordinator) { /* somebody has to decide which nodes take part */
        memcpy(founders[founder_cnt++], coordinator, 32);
    } else if (!devnet && !founder_cnt) {
        for (; founder_cnt < r->members.cnt && founder_cnt < FOUNDERS_MAX; founder_cnt++)
            memcpy(founders[founder_cnt], r->members.list[founder_cnt].key, 32);
    }
    qsort(founders, founder_cnt, 32, compare_keys);
    g.founder_keys = (struct dsdn_list){founders[0], founder_cnt, 32 * founder_cnt};
    g.founder_m = (uint8_t)(founder_cnt ? founder_cnt / 2 + 1 : 0);
    memcpy(validators, o->validators, sizeof validators);
    qsort(validators, o->validator_cnt, 32, compare_keys);
    g.quorum_members = (struct dsdn_list){validators[0], o->validator_cnt, 32 * o->validator_cnt};
    if (coordinator) put_validators(&g, backers);
    g.quorum_threshold_pct = o->validator_cnt ? (uint8_t)o->quorum_threshold : 0;
    g.emergency_members = (struct dsdn_list){o->emergency, o->emergency_cnt, 32 * o->emergency_cnt};
    int rc = dsdn_genesis_encode(&genesis, &g, error);
    if (rc) return rc;
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 2);
    rc = dsdn_genesis_write(&genesis, &text, error);
    if (!rc) dsdn_text_line(&text);
    if (!rc) rc = dsdn_text_status(&text, error);
    bool standard = dsdn_output_is_stdout(o->output);
    if (!rc && !standard && access(o->output, F_OK) == 0)
        rc = dsdn_fail_at(error, DSDN_E_EXISTS, o->output, DSDN_NO_OFFSET,
                          "a genesis is made once; remove the file first");
    if (!rc) rc = dsdn_output_write_file(o->output, text.bytes, text.len, error);
    if (!rc && !o->contract) {
        char hash[65];
        dsdn_hex_encode(genesis.hash, 32, hash);
        fprintf(standard ? stderr : stdout, "{\"genesis\":\"%s\",\"da_start\":%llu}\n", hash, (unsigned long long)start->height);
    }
    dsdn_text_free(&text);
    dsdn_genesis_free(&genesis);
    return rc;
}

int command_init(const struct options *o, struct dsdn_error *error)
{
    static struct roster r;
    struct dsdn_da_height start = {.height = 0};
    uint8_t public_key[32];
    int rc = dsdn_catalogue_version(&dsdn_catalogue, o->protocol, error);
    if (!rc && o->committee) rc = roster_read(o->committee, &r, error);
    if (!rc && o->level == 2 && o->protocol < DSDN_PROTOCOL(2, 0, 0))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--feature-level 2 needs protocol version 2");
    if (!rc && o->accounts.cnt && !o->level)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--account needs --feature-level 1 or 2: without it there are no tokens");
    if (!rc) rc = dsdn_namespace_check(o->da.ns, o->chain_id, error);
    if (!rc) rc = newest_header(o, &start, error);
    if (!rc && !o->committee) rc = key_of_file(o->key, public_key, error);
    return rc ? rc : write_genesis(o, &start, o->committee ? NULL : public_key, &r, error);
}

/* ---- sample ---- */

static void number_hash(const char *what, uint64_t seed, uint64_t number, uint8_t out[32])
{
    uint8_t message[16];
    dsdn_store64(message, seed);
    dsdn_store64(message + 8, number);
    dsdn_tagged(what, message, sizeof message, out);
}

struct sample {
    FILE *out;
    struct dsdn_batch_builder *builder;
    const uint8_t *genesis;
    uint64_t protocol; /* that the network began with */
    uint64_t seed, objects, chunks;
};

static int put_event(struct sample *s, int event, const void *fields, struct dsdn_error *error)
{
    uint8_t payload[512];
    uint32_t len;
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    uint8_t version = dsdn_event_newest(desc, s->protocol);
    int rc = dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, error);
    return rc ? rc : dsdn_batch_builder_event(s->builder, desc->type, version, payload, len, error);
}

/* An object with its chunks: cnt events of one owner. */
static int put_bundle(struct sample *s, const struct dsdn_sign_key *owner, uint64_t nonce, uint64_t cnt,
                      struct dsdn_error *error)
{
    uint8_t object[32], chunk[32], leaf_root[32];
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view view;
    number_hash("sample/object", s->seed, s->objects++, object);
    struct dsdn_ev_object_declared declared = {.object = object,
                                               .owner = owner->public_key,
                                               .size = (cnt - 1) * CHUNK_BYTES,
                                               .chunk_count = (uint32_t)cnt - 1,
                                               .rf = 3};
    dsdn_batch_builder_reset(s->builder);
    int rc = dsdn_batch_builder_begin(s->builder, DSDN_BUNDLE_POOL, owner->public_key, nonce, 0, error);
    if (!rc) rc = put_event(s, dsdn_EVENT_object_declared, &declared, error);
    for (uint32_t i = 0; i + 1 < cnt && !rc; i++) {
        number_hash("sample/chunk", s->seed, s->chunks, chunk);
        number_hash("sample/leaves", s->seed, s->chunks++, leaf_root);
        struct dsdn_ev_chunk_declared part = {.chunk = chunk,
                                              .object = object,
                                              .index = i,
                                              .size = CHUNK_BYTES,
                                              .leaf_size = LEAF_BYTES,
                                              .leaf_root = leaf_root};
        rc = put_event(s, dsdn_EVENT_chunk_declared, &part, error);
    }
    if (!rc) rc = dsdn_batch_builder_end(s->builder, s->genesis, owner, error);
    if (!rc) rc = dsdn_batch_builder_finish(s->builder, &header, NULL, &view, error);
    if (rc) return rc;
    size_t len = view.len - DSDN_BATCH_FIXED_LEN;
    if (fwrite(view.bytes + DSDN_BATCH_FIXED_LEN, 1, len, s->out) != len)
        return dsdn_fail_errno(error, errno, "writing the sample");
    return DSDN_OK;
}

int command_sample(const struct options *o, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    struct dsdn_sign_key owners[OWNERS];
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, o->genesis, error);
    if (rc) return rc;
    struct stream out;
    rc = stream_open(&out, o->output, error);
    struct sample s = {.out = out.file,
                       .builder = dsdn_batch_builder_new(),
                       .genesis = genesis.hash,
                       .protocol = dsdn_genesis_version(&genesis.event),
                       .seed = o->seed};
    if (!rc && !s.builder) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a sample");
    for (uint64_t i = 0; i < OWNERS; i++) {
        uint8_t seed[32];
        number_hash("sample/owner", o->seed, i, seed);
        dsdn_sign_key_from_seed(&owners[i], seed);
    }
    for (uint64_t left = o->events, i = 0; left && !rc; i++) {
        uint64_t cnt = left < o->per_bundle ? left : o->per_bundle;
        rc = put_bundle(&s, &owners[i % OWNERS], 1 + i / OWNERS, cnt, error);
        left -= cnt;
    }
    rc = stream_close(&out, rc, error);
    dsdn_batch_builder_free(s.builder);
    dsdn_genesis_free(&genesis);
    return rc;
}
