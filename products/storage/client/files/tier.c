#include "products/storage/client/files/tier.h"

#include "client/describe.h"
#include "products/storage/client/files/files.h"
#include "products/storage/client/files/names.h"
#include "products/storage/client/files/probe.h"
#include "log/array.h"
#include "roles/storage/queries.h"
#include "products/storage/files/layout.h"
#include "views/tiers/level.h"
#include "views/tokens.h"

#include <stdlib.h>

enum { GIB = 1 << 30, MONTH_S = 30 * 86400 };

uint8_t client_tier_of(const struct dsdn_put_options *put)
{
    uint8_t tier;
    return tier_parse(put->tier, &tier, NULL) ? TIER_NONE : tier;
}

/* ---- what a file has ---- */

static uint8_t tier_of_own(const struct dsdn *a, const uint8_t object[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_query_object(s, a->key.public_key, object);
    return row == DSDN_NO_ROW ? TIER_NONE : tier_of_object(dsdn_object_at(s, row));
}

struct search {
    const struct dsdn *client;
    const char *name;
    bool found;
};

static bool seek_version_with_tier(void *self, const struct file_entry *e)
{
    struct search *s = self;
    s->found = strcmp(e->name, s->name) == 0 && tier_of_own(s->client, e->object);
    return !s->found;
}

uint8_t client_tier_left_out(struct dsdn *a, const struct dsdn_put_options *put)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT; /* the result is only for a warning */
    struct search search = {a, put->name, false};
    struct dsdn_version *current = NULL;
    struct names names;
    if (put->tier || client_files_each(a->options.home, seek_version_with_tier, &search, &ignored) ||
        !search.found)
        return TIER_NONE;
    int rc = client_names_open(&names, a, a->key.public_key, &ignored);
    if (!rc) rc = client_names_current(&names, put->name, &current, &ignored);
    uint8_t tier = !rc && current ? tier_of_own(a, current->object) : TIER_NONE;
    client_names_close(&names);
    return tier;
}

void client_tier_warn_if_lost(const struct dsdn *a, const char *name, const uint8_t object[32], uint8_t tier)
{
    if (tier_of_own(a, object)) return;
    agent_warn(
        a, TR(a, "warning: the new version of %s has no tier; to keep that of the last one, add --tier %s"),
        name, tier_terms[tier].name);
}

/* ---- what a bucket has ---- */

struct inspection {
    const struct dsdn_state *state;
    const struct bucket_id *id;
    const struct tier_witness *witness;
    uint8_t tier;
    enum tier_standing worst;
    uint64_t below_bytes;
};

static void inspect(struct inspection *i, const uint8_t name[32], uint32_t index, uint64_t size)
{
    uint32_t object = dsdn_query_object(i->state, i->id->owner, name);
    enum tier_standing standing =
        object == DSDN_NO_ROW ? TIER_ABSENT : tier_standing_at(i->state, object, index, i->tier, i->witness);
    if (standing > i->worst) i->worst = standing;
    if (standing == TIER_BELOW) i->below_bytes += size;
}

static void inspect_pack(void *self, const struct remote_pack *pack)
{
    struct inspection *i = self;
    uint8_t name[32];
    bucket_container_name(i->id, pack->id, name);
    inspect(i, name, (uint32_t)(pack->id % BUCKET_SLOTS), pack->size);
}

static void inspect_volume(void *self, const struct remote_volume *volume)
{
    struct inspection *i = self;
    uint8_t name[32];
    bucket_volume_name(i->id, volume->id, name);
    inspect(i, name, 0, volume->size);
}

static struct inspection inspect_bucket(struct client_space *s, const struct bucket *bucket, uint8_t tier,
                                        const struct tier_witness *witness)
{
    const struct bucket_remote *remote = remote_calls(s->remote);
    struct inspection i = {.state = follower_state(&s->client->follower),
                           .id = bucket_id(bucket),
                           .witness = witness,
                           .tier = tier};
    remote->packs(remote->self, i.id, inspect_pack, &i);
    remote->volumes(remote->self, i.id, inspect_volume, &i);
    return i;
}

/* ---- before paying ---- */

/* data: the pieces that give the data, or 0 for copies. */
static int offer(const struct dsdn *a, uint8_t tier, uint32_t holders, uint32_t data,
                 struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char terms[TIER_TERMS_LEN], price[CLI_TOKENS_LEN];
    int rc = tier_check_network(s, tier, holders, error);
    if (rc) return rc;
    uint64_t rent =
        dsdn_rent_known(s) ? dsdn_rent_cost(s, (uint64_t)GIB * holders / (data ? data : 1), MONTH_S) : 0;
    uint32_t operators = dsdn_layout_operators(s);
    agent_info(a, TR(a, "tier %s, on %u nodes: %s tokens a GiB for 30 days, plus fees"),
               tier_terms_text(a->words, tier, terms), holders, cli_tokens_text(rent, price));
    if (tier_nodes(s) == holders)
        agent_warn(
            a,
            TR(a,
               "warning: this takes all %u nodes; if one fails, writes and repairs wait until it returns or another joins"),
            holders);
    if (operators < holders)
        agent_warn(a, TR(a, "warning: the nodes belong to only %s, so several may fail together"),
                   TR_COUNTED(a, operators, "operator", "operators"));
    return DSDN_OK;
}

int client_tier_offer_file(const struct dsdn *a, const struct dsdn_put_options *put, struct dsdn_error *error)
{
    uint32_t pieces = (uint32_t)(put->erasure_data + put->erasure_parity);
    uint8_t tier = client_tier_of(put);
    return tier ? offer(a, tier, pieces ? pieces : put->copies, (uint32_t)put->erasure_data, error) : DSDN_OK;
}

static void warn_of_stored(struct client_space *s, const struct bucket *bucket,
                           const struct bucket_settings *after)
{
    const struct dsdn *a = s->client;
    const struct bucket_settings *now = bucket_settings(bucket);
    uint64_t below = inspect_bucket(s, bucket, after->features.tier, NULL).below_bytes;
    if (below)
        agent_warn(
            a,
            TR(a,
               "warning: %llu stored bytes lack the tier's redundancy, and are not covered until `dsdn bucket compact %s` or upkeep has replaced them"),
            (unsigned long long)below, now->name);
}

/* An upload of one file can do this too. */
static void warn_of_replaced_tier(const struct dsdn *a, const struct bucket_settings *now, uint8_t tier)
{
    if (!now->features.tier || now->features.tier == tier) return;
    agent_warn(a, TR(a, "warning: this changes the tier of the whole bucket %s from %s to %s"), now->name,
               tier_terms[now->features.tier].name, tier_terms[tier].name);
}

int client_tier_offer_bucket(struct client_space *s, const struct bucket *bucket, unsigned which,
                             const struct bucket_settings *change, struct dsdn_error *error)
{
    if (!(which & BUCKET_SET_TIER)) return DSDN_OK;
    const struct bucket_settings *now = bucket ? bucket_settings(bucket) : NULL;
    if (now) warn_of_replaced_tier(s->client, now, change->features.tier);
    if (!change->features.tier) return DSDN_OK;
    struct bucket_settings after = *change;
    uint8_t tier = after.features.tier;
    int rc = now ? bucket_tier_complete(now, &which, &after, error) : DSDN_OK;
    if (rc || (now && now->features.tier == tier && bucket_holders(now) == bucket_holders(&after))) return rc;
    rc = offer(s->client, tier, bucket_holders(&after), after.features.erasure.data, error);
    if (rc) return rc;
    if (now) warn_of_stored(s, bucket, &after);
    return DSDN_OK;
}

/* ---- status ---- */

struct holders {
    struct probe *probes; /* by node */
    uint32_t cnt, cap;
    bool no_memory;
};

static int by_node(const void *node, const void *probe)
{
    return memcmp(node, ((const struct probe *)probe)->node, 32);
}

/* Adds a node that is not listed yet. */
static bool holder_responds(void *self, const uint8_t node[32])
{
    struct holders *h = self;
    const struct probe *known = h->cnt ? bsearch(node, h->probes, h->cnt, sizeof *known, by_node) : NULL;
    if (known) return known->result != PROBE_UNREACHABLE;
    struct probe probe = {.result = PROBE_UNKNOWN};
    memcpy(probe.node, node, 32);
    uint32_t at = h->cnt;
    while (at && by_node(node, &h->probes[at - 1]) < 0) at--;
    h->no_memory |= !ARRAY_INSERT(h->probes, h->cnt, h->cap, at, probe);
    return true;
}

/* The log has a node as Active for minutes after it has failed.  False: the nodes cannot be probed. */
static bool probe_bucket(struct client_space *s, const struct bucket *bucket, uint8_t tier,
                         enum tier_standing *standing)
{
    struct holders h = {.probes = NULL};
    const struct tier_witness witness = {holder_responds, &h};
    *standing = inspect_bucket(s, bucket, tier, &witness).worst;
    bool probed = !h.no_memory && !client_probe_nodes(s->client, h.probes, h.cnt, 0, NULL), any_away = false;
    for (uint32_t i = 0; i < h.cnt; i++) any_away |= h.probes[i].result == PROBE_UNREACHABLE;
    if (any_away) *standing = inspect_bucket(s, bucket, tier, &witness).worst;
    free(h.probes);
    return probed;
}

/* NULL: there is none. */
static const char *fault_of(const struct report *r, enum tier_standing standing)
{
    switch (standing) {
    case TIER_MET: return NULL;
    case TIER_ABSENT: return TR(r, "it is not stored yet");
    case TIER_BELOW:
        return TR(r, "older data has less redundancy, until a compaction has replaced and deleted it");
    case TIER_DEGRADED: return TR(r, "copies or pieces are missing");
    default: return TR(r, "data cannot be read");
    }
}

static void report_standing(const struct report *r, const char *label, uint8_t tier, const char *fault)
{
    char terms[TIER_TERMS_LEN];
    report_line(r, "%s%s: %s%s", label, tier_terms_text(r->words, tier, terms),
                fault ? TR(r, "not met now: ") : TR(r, "met now"), fault ? fault : "");
    client_describe_bool(r->json, "tier_met", !fault);
}

void client_tier_report_file(const struct report *r, const uint8_t owner[32],
                             const struct dsdn_file_status *file)
{
    uint32_t row = dsdn_query_object(r->state, owner, file->object);
    uint8_t tier =
        row == DSDN_NO_ROW || file->deleted ? TIER_NONE : tier_of_object(dsdn_object_at(r->state, row));
    if (!tier) return;
    enum tier_standing standing = file->copies ? TIER_DEGRADED : TIER_UNREADABLE;
    dsdn_text_member_string(r->json, "tier", tier_terms[tier].name);
    report_standing(r, TR(r, "tier "), tier,
                    fault_of(r, file->copies >= tier_copies(tier) ? TIER_MET : standing));
}

void client_tier_report_bucket(const struct report *r, struct client_space *s, const struct bucket *bucket,
                               const struct writers_backlog *others)
{
    uint8_t tier = bucket_settings(bucket)->features.tier;
    if (!tier) return;
    /* With a tail, nodes have every confirmed write.  Without one, the gateway may have --ack spool. */
    const bool has_tail = bucket_settings(bucket)->tail.origin;
    enum tier_standing standing;
    const char *fault = probe_bucket(s, bucket, tier, &standing) ? fault_of(r, standing)
                                                                 : TR(r, "its nodes cannot be probed");
    if (!fault && !has_tail && others->unpublished_age_ms > tier_terms[tier].rpo_ms)
        fault = TR(r, "the gateway has writes that are older than the RPO");
    if (!fault && !has_tail && others->unknown)
        fault = TR(r, "the gateway cannot be asked for its unpublished writes");
    report_standing(r, TR(r, "tier:        "), tier, fault);
}
