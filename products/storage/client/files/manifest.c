#include "products/storage/client/files/manifest.h"

#include "log/hash.h"
#include "products/storage/gateway/label.h"
#include "statemachine/clock.h"

enum { PAYLOAD_MAX = DSDN_MANIFEST_NAME_MAX + 32 * DSDN_MANIFEST_HASHES_MAX + DSDN_MANIFEST_ENDPOINT_MAX + 8 };

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

int client_target_parse(const char *text, struct client_target *target, struct dsdn_error *error)
{
    _Static_assert(sizeof target->host == SITE_HOST_CAP, "room for a host name");
    target->host[0] = 0;
    if (site_key_parse(text, strlen(text), target->hash)) {
        dsdn_block_entry_of_hash(target->hash, target->entry);
        return DSDN_OK;
    }
    /* Without the dot, a mistyped hash would pass for a host name. */
    if (strchr(text, ':') || !site_host_parse(text, target->host) || !strchr(target->host, '.') || !dsdn_host_name_valid(view_of(target->host)))
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.80s\" is not a hash of 64 hex digits, a site's label, or a host name such as www.example.org", text);
    dsdn_block_entry_of_host(view_of(target->host), target->entry);
    return DSDN_OK;
}

uint32_t client_set_add(uint8_t (*set)[32], uint32_t cnt, const uint8_t hash[32])
{
    uint32_t at = 0;
    while (at < cnt && memcmp(set[at], hash, 32) < 0) at++;
    if (at < cnt && dsdn_equal32(set[at], hash)) return cnt;
    memmove(set + at + 1, set + at, (cnt - at) * sizeof *set);
    memcpy(set[at], hash, 32);
    return cnt + 1;
}

const char *client_block_report(const struct dsdn_state *s, const char *text, const struct client_target *target, struct dsdn_text *json)
{
    const struct dsdn_row_block *block = dsdn_block_of(s, target->entry);
    const char *status = !block ? "allowed" : block->simulated ? "simulated" : "blocked";
    dsdn_text_member_string(json, "target", text);
    dsdn_text_member_hex(json, "entry", target->entry, 32);
    dsdn_text_member_string(json, "status", status);
    if (block) dsdn_text_member_decimal(json, "until_ms", block->until_ms);
    return status;
}

int client_manifest_parse(const char *const *words, uint32_t cnt, struct client_manifest *m, struct dsdn_error *error)
{
    uint32_t hash_cnt = 0;
    m->endpoint[0] = 0;
    if (!dsdn_manifest_name_valid(view_of(words[0])))
        return dsdn_fail(error, DSDN_E_USAGE, "the name of a manifest has 1 to 64 lower-case letters, digits, '.', '_' or '-', unlike \"%.80s\"", words[0]);
    for (uint32_t i = 1; i < cnt; i++) {
        struct client_target target;
        int rc = client_target_parse(words[i], &target, error);
        if (rc) return rc;
        size_t len = strlen(target.host);
        if (len && (m->endpoint[0] || len >= sizeof m->endpoint))
            return dsdn_fail(error, DSDN_E_USAGE, "a manifest has at most one host name, of at most %u bytes", DSDN_MANIFEST_ENDPOINT_MAX);
        if (len)
            memcpy(m->endpoint, target.host, len + 1);
        else if ((hash_cnt = client_set_add(m->hashes, hash_cnt, target.hash)) > DSDN_MANIFEST_HASHES_MAX)
            break;
    }
    if (!hash_cnt || hash_cnt > DSDN_MANIFEST_HASHES_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a manifest needs 1 to %u hashes of files or sites", DSDN_MANIFEST_HASHES_MAX);
    m->event = (struct dsdn_ev_manifest_declared){view_of(words[0]), {(const uint8_t *)m->hashes, hash_cnt, 32 * hash_cnt}, view_of(m->endpoint)};
    return DSDN_OK;
}

static const struct dsdn_row_manifest *row_of(const struct dsdn *a, const struct client_manifest *m)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint8_t key[32];
    dsdn_manifest_key(a->key.public_key, m->event.name, key);
    uint32_t row = dsdn_manifest_find(s, key);
    return row == DSDN_NO_ROW ? NULL : dsdn_manifest_at(s, row);
}

int client_manifest_declare(struct dsdn *a, const struct client_manifest *m, const struct dsdn_row_manifest **row, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_manifest_declared];
    uint8_t payload[PAYLOAD_MAX], digest[32];
    uint32_t len = 0;
    int rc = dsdn_event_encode(desc, desc->version, &m->event, payload, sizeof payload, &len, error);
    if (rc) return rc;
    dsdn_tagged("dsdn/manifest/5", payload, len, digest);
    *row = row_of(a, m);
    if (*row && dsdn_equal32((*row)->digest, digest) && dsdn_manifest_block(s, &m->event) != DSDN_BLOCK_IN_FORCE) return DSDN_OK; /* a repeat */
    if ((rc = agent_do(a, dsdn_EVENT_manifest_declared, &m->event, error))) return rc;
    *row = row_of(a, m);
    return *row ? DSDN_OK : dsdn_fail(error, DSDN_E_AGAIN, "the manifest was submitted, but is not in the log yet");
}
