#include "products/network/coordinator/roster.h"

#include "log/io.h"
#include "log/json.h"
#include "log/json_value.h"
#include "log/text/number.h"
#include "log/typed.h"

#include <stdlib.h>
#include <unistd.h>

enum { TEXT_MAX = 1 << 20 };

static bool good_address(const char *address)
{
    const char *colon = strrchr(address, ':');
    uint64_t port;
    return colon && colon != address && text_number(colon + 1, &port) && port && port <= UINT16_MAX &&
           strlen(address) < ROSTER_ADDRESS;
}

bool roster_add(struct roster *r, const char *text)
{
    const char *at = strchr(text, '@');
    uint8_t key[32];
    struct dsdn_members *m = &r->members;
    if (!at || !good_address(at + 1) || m->cnt == DSDN_FROST_MEMBERS_MAX ||
        dsdn_typed_hex("a member", text, (size_t)(at - text), key, 32, NULL))
        return false;
    uint32_t place = m->cnt;
    for (; place && memcmp(m->list[place - 1].key, key, 32) > 0; place--) {
        m->list[place] = m->list[place - 1];
        m->list[place].id = (uint16_t)(place + 1);
        memcpy(r->addresses[place], r->addresses[place - 1], ROSTER_ADDRESS);
    }
    m->list[place] = (struct dsdn_member){.id = (uint16_t)(place + 1)};
    memcpy(m->list[place].key, key, 32);
    memcpy(r->addresses[place], at + 1, strlen(at + 1) + 1);
    m->cnt++;
    return true;
}

const char *roster_address(const struct roster *r, const uint8_t key[32])
{
    for (uint32_t i = 0; i < r->members.cnt; i++)
        if (dsdn_equal32(r->members.list[i].key, key)) return r->addresses[i];
    return NULL;
}

static bool read_member(const json_t *value, struct roster *r, uint32_t place)
{
    struct dsdn_member *m = &r->members.list[place];
    const char *address = json_string_value(json_object_get(value, "address"));
    int64_t id;
    if (!dsdn_json_hex(json_object_get(value, "coordinator_id"), m->key, 32) ||
        !dsdn_json_hex(json_object_get(value, "share_public"), m->share, 32) ||
        !dsdn_json_integer(json_object_get(value, "share_index"), 1, UINT16_MAX, &id) || !address ||
        !good_address(address))
        return false;
    m->id = (uint16_t)id;
    memcpy(r->addresses[place], address, strlen(address) + 1);
    return true;
}

int roster_read(const char *path, struct roster *r, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    uint8_t *text;
    size_t len;
    int64_t threshold;
    memset(r, 0, sizeof *r);
    int rc = dsdn_typed_read(&dsdn_io_system, path, TEXT_MAX, &text, &len, error);
    if (rc) return rc;
    rc = dsdn_json_load(&document, text, len, error);
    free(text);
    if (rc) {
        dsdn_error_at(error, path, DSDN_NO_OFFSET);
        return rc;
    }
    const json_t *members = json_object_get(document.root, "members");
    size_t cnt = json_array_size(members);
    if (!dsdn_json_integer(json_object_get(document.root, "threshold"), 1, DSDN_FROST_MEMBERS_MAX,
                           &threshold) ||
        !dsdn_json_hex(json_object_get(document.root, "group_public"), r->members.group_key, 32) ||
        !dsdn_json_hex(json_object_get(document.root, "tss_transcript"), r->transcript, 32) || !cnt ||
        cnt > DSDN_FROST_MEMBERS_MAX)
        rc = dsdn_fail_at(error, DSDN_E_MALFORMED, path, DSDN_NO_OFFSET,
                          "a committee file must have threshold, group_public, tss_transcript and members");
    for (uint32_t i = 0; !rc && i < cnt; i++)
        if (!read_member(json_array_get(members, i), r, i))
            rc = dsdn_fail_at(
                error, DSDN_E_MALFORMED, path, DSDN_NO_OFFSET,
                "members[%u] lacks coordinator_id, share_public, share_index, or address (HOST:PORT)", i);
    r->members.threshold = rc ? 0 : (uint16_t)threshold;
    r->members.cnt = rc ? 0 : (uint32_t)cnt;
    dsdn_json_unload(&document);
    return rc;
}

int roster_write(const char *path, const struct roster *r, struct dsdn_error *error)
{
    const struct dsdn_members *m = &r->members;
    struct dsdn_text t;
    if (access(path, F_OK) == 0)
        return dsdn_fail_at(error, DSDN_E_EXISTS, path, DSDN_NO_OFFSET,
                            "a committee file is never overwritten; remove the file first");
    dsdn_text_init(&t, TEXT_MAX, 2);
    dsdn_text_open(&t, '{');
    dsdn_text_member_u64(&t, "threshold", m->threshold);
    dsdn_text_member_hex(&t, "group_public", m->group_key, 32);
    dsdn_text_member_hex(&t, "tss_transcript", r->transcript, 32);
    dsdn_text_key(&t, "members");
    dsdn_text_open(&t, '[');
    for (uint32_t i = 0; i < m->cnt; i++) {
        dsdn_text_open(&t, '{');
        dsdn_text_member_hex(&t, "coordinator_id", m->list[i].key, 32);
        dsdn_text_member_hex(&t, "share_public", m->list[i].share, 32);
        dsdn_text_member_u64(&t, "share_index", m->list[i].id);
        dsdn_text_member_string(&t, "address", r->addresses[i]);
        dsdn_text_close(&t, '}');
    }
    dsdn_text_close(&t, ']');
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}
