/* approver_set.c: a set of approvers by itself, in a genesis and in events.  A profile ends with
 *
 *     keys[count]    u32 notice    u8 threshold    u8 count */
#include "statemachine/approvers.h"

#include "log/hash.h"
#include "statemachine/rules/built_in.h"

#include <assert.h>

enum { TERMS_LEN = 6, AT_THRESHOLD = 4, AT_COUNT = 5, PROFILE_MAX = 65536 };
enum { ENCODED_MAX = 32 * DSDN_APPROVERS_MAX + TERMS_LEN };

int dsdn_approvers_position(const struct dsdn_approvers *a, const uint8_t key[32])
{
    for (uint32_t i = 0; i < a->cnt; i++)
        if (dsdn_equal32(a->keys[i], key)) return (int)i;
    return -1;
}

static int keep_apart(const struct dsdn_approvers *a, const uint8_t *key, const char *role,
                      struct dsdn_error *error)
{
    char hex[65];
    if (!key || dsdn_approvers_position(a, key) < 0) return DSDN_OK;
    dsdn_hex_encode(key, 32, hex);
    return dsdn_fail(error, DSDN_E_USAGE, "the key %s cannot be both an approver and the %s", hex, role);
}

int dsdn_approvers_check(const struct dsdn_approvers *a, const uint8_t *sequencer, const uint8_t *standby,
                         struct dsdn_error *error)
{
    if (!a->cnt || a->cnt > DSDN_APPROVERS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a ledger needs 1 to %u approvers", DSDN_APPROVERS_MAX);
    if (!a->threshold || a->threshold > a->cnt)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the number of approvals must be from 1 to that of the approvers, which is %u",
                         a->cnt);
    for (uint32_t i = 0; i < a->cnt; i++)
        if (dsdn_zero32(a->keys[i]) || (i && memcmp(a->keys[i - 1], a->keys[i], 32) >= 0))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "the approvers' keys must be different, sorted and not zero");
    const int rc = keep_apart(a, sequencer, "sequencer", error);
    return rc ? rc : keep_apart(a, standby, "standby", error);
}

static size_t encode(const struct dsdn_approvers *a, uint8_t out[ENCODED_MAX])
{
    assert(a->cnt <= DSDN_APPROVERS_MAX);
    uint8_t *terms = out + 32 * (size_t)a->cnt;
    memcpy(out, a->keys, 32 * (size_t)a->cnt);
    dsdn_store32(terms, a->notice_s);
    terms[AT_THRESHOLD] = (uint8_t)a->threshold;
    terms[AT_COUNT] = (uint8_t)a->cnt;
    return 32 * (size_t)a->cnt + TERMS_LEN;
}

void dsdn_approvers_hash(const struct dsdn_approvers *a, uint8_t hash[32])
{
    uint8_t bytes[ENCODED_MAX];
    dsdn_tagged("dsdn/approvers/1", bytes, encode(a, bytes), hash);
}

/* ---- in the genesis ---- */

int dsdn_approvers_of_genesis(const struct dsdn_ev_genesis_declared *genesis, struct dsdn_approvers *a,
                              struct dsdn_view *profile, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    *a = (struct dsdn_approvers){0};
    *profile = genesis->profile;
    if (!(genesis->version_patch & DSDN_GENESIS_APPROVERS)) return DSDN_OK;
    const size_t cnt = profile->len ? profile->bytes[profile->len - 1] : 0;
    if (cnt > DSDN_APPROVERS_MAX || profile->len < 32 * cnt + TERMS_LEN)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "the approvers in the profile of the genesis are cut short");
    const uint8_t *terms = profile->bytes + profile->len - TERMS_LEN;
    profile->len -= 32 * cnt + TERMS_LEN;
    a->cnt = (uint32_t)cnt;
    a->threshold = terms[AT_THRESHOLD];
    a->notice_s = dsdn_load32(terms);
    memcpy(a->keys, profile->bytes + profile->len, 32 * cnt);
    if (!dsdn_approvers_check(a, genesis->coordinator ? genesis->coordinator : genesis->group_public, nullptr,
                              &why))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CATALOGUE, "the genesis has invalid approvers: %.200s", why.message);
}

int dsdn_approvers_found(const struct dsdn_approvers *a, struct dsdn_ev_genesis_declared *genesis,
                         struct dsdn_buffer *profile, struct dsdn_error *error)
{
    uint8_t bytes[ENCODED_MAX];
    int rc = dsdn_approvers_check(a, genesis->coordinator, nullptr, error);
    if (rc) return rc;
    const size_t len = encode(a, bytes);
    if (profile->len + len > PROFILE_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the module and %u approvers are %zu bytes too large for a genesis; name fewer at "
                         "first, and replace them later",
                         a->cnt, profile->len + len - PROFILE_MAX);
    rc = dsdn_buffer_add(profile, bytes, len, error);
    genesis->profile = (struct dsdn_view){profile->bytes, profile->len};
    genesis->version_patch |= DSDN_GENESIS_APPROVERS;
    return rc;
}

/* ---- in events ---- */

static void encode_event(uint32_t event, const void *fields, struct dsdn_approver_event *out)
{
    const struct dsdn_event_desc *desc = &dsdn_built_in_event_table.events[event];
    out->type = desc->type;
    [[maybe_unused]] const int rc =
        dsdn_event_encode(desc, 1, fields, out->payload, sizeof out->payload, &out->len, nullptr);
    assert(!rc);
}

static struct dsdn_list list_of(const struct dsdn_approvers *a)
{
    return (struct dsdn_list){(const uint8_t *)a->keys, a->cnt, 32 * a->cnt};
}

void dsdn_encode_rules_approval(const struct dsdn_proposal *rules, bool waives_notice, uint64_t signed_ms,
                                struct dsdn_approver_event *out)
{
    const struct dsdn_built_in_ev_dsdn_rules_approved e = {
        .rules = rules->rules, .identity = rules->hash, .waives = waives_notice, .signed_ms = signed_ms};
    encode_event(dsdn_built_in_EVENT_dsdn_rules_approved, &e, out);
}

void dsdn_encode_replacement(const struct dsdn_approvers *next, bool waives_notice, uint64_t signed_ms,
                             struct dsdn_approver_event *out)
{
    const struct dsdn_built_in_ev_dsdn_approvers_proposed e = {.keys = list_of(next),
                                                               .threshold = (uint8_t)next->threshold,
                                                               .notice_s = next->notice_s,
                                                               .waives = waives_notice,
                                                               .signed_ms = signed_ms};
    encode_event(dsdn_built_in_EVENT_dsdn_approvers_proposed, &e, out);
}

void dsdn_encode_withdrawal(uint64_t signed_ms, struct dsdn_approver_event *out)
{
    const struct dsdn_built_in_ev_dsdn_approval_withdrawn e = {.signed_ms = signed_ms};
    encode_event(dsdn_built_in_EVENT_dsdn_approval_withdrawn, &e, out);
}

void dsdn_encode_adoption(const struct dsdn_approvers *first, struct dsdn_approver_event *out)
{
    const struct dsdn_built_in_ev_dsdn_approvers_adopted e = {
        .keys = list_of(first), .threshold = (uint8_t)first->threshold, .notice_s = first->notice_s};
    encode_event(dsdn_built_in_EVENT_dsdn_approvers_adopted, &e, out);
}
