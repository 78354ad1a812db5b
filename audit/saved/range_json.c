#include "audit/saved/range_json.h"

#include "audit/heights/evidence.h"
#include "audit/saved/file.h"

static void write_evidence(struct dsdn_text *t, const struct misconduct *m)
{
    uint8_t bytes[EVIDENCE_CASE_LEN];
    evidence_encode(m, bytes);
    dsdn_text_hex(t, bytes, sizeof bytes);
}

void range_write(struct dsdn_text *t, const struct range *range)
{
    dsdn_text_member_hex(t, "first_root", range->first_root, 32);
    dsdn_text_member_hex(t, "last_root", range->last_root, 32);
    dsdn_text_member_hex(t, "digest", range->digest, 32);
    audited_write(t, &range->done);
    dsdn_text_member_hex(t, "first_joint", range->first_joint, 32);
    dsdn_text_member_hex(t, "last_joint", range->last_joint, 32);
    dsdn_text_member_decimal(t, "anchor_time", range->anchor_time_ms);
    dsdn_text_key(t, "failover");
    dsdn_text_bool(t, range->has_failover);
    dsdn_text_key(t, "evidence");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < range->evidence.cnt; i++) write_evidence(t, &range->evidence.list[i]);
    dsdn_text_close(t, ']');
    const struct range_headers *h = &range->headers;
    if (h->late.len) dsdn_text_member_hex(t, "late_headers", h->late.bytes, h->late.len);
    dsdn_text_member_hex(t, "signers", h->signers.len ? h->signers.bytes : (const uint8_t *)"",
                         h->signers.len);
}

static bool read_entries(struct dsdn_buffer *entries, size_t entry_len, const json_t *hex)
{
    const size_t len = json_string_length(hex) / 2;
    if (!len) return !hex || json_is_string(hex);
    if (len % entry_len || dsdn_buffer_reserve(entries, len, NULL)) return false;
    entries->len = len;
    return dsdn_json_hex(hex, entries->bytes, len);
}

/* Releases up to 0.4.0 noted no keys. */
static bool read_headers(struct range_headers *h, const json_t *object)
{
    const json_t *signers = json_object_get(object, "signers");
    struct dsdn_buffer reposts = {0};
    uint8_t late[LATE_HEADER_LEN] = {0};
    bool good = read_entries(&h->late, LATE_HEADER_LEN, json_object_get(object, "late_headers")) &&
                read_entries(&reposts, LATE_KEY_AT, json_object_get(object, "reposts")) &&
                (signers ? read_entries(&h->signers, 32, signers) : !range_headers_add_signer(h, late, NULL));
    for (size_t at = 0; good && at < reposts.len; at += LATE_KEY_AT) {
        memcpy(late, reposts.bytes + at, LATE_KEY_AT);
        good = !dsdn_buffer_add(&h->late, late, sizeof late, NULL);
    }
    dsdn_buffer_free(&reposts);
    return good;
}

static bool read_evidence(struct conduct *evidence, const json_t *hex)
{
    uint8_t bytes[EVIDENCE_CASE_LEN];
    struct misconduct m;
    return dsdn_json_hex(hex, bytes, sizeof bytes) && evidence_decode(bytes, &m) &&
           !conduct_add(evidence, &m, NULL, NULL);
}

bool range_read(struct range *range, const json_t *object)
{
    const json_t *evidence = json_object_get(object, "evidence");
    range->done.defers = true;
    bool good = member_hash(object, "first_root", range->first_root) &&
                member_hash(object, "last_root", range->last_root) &&
                member_hash(object, "digest", range->digest) &&
                member_number(object, "first", &range->done.begin) && audited_read(&range->done, object);
    range->started = range->done.next > range->done.first;
    if (!evidence) return good; /* release 0.2.0 wrote no more */
    range->has_failover = json_is_true(json_object_get(object, "failover"));
    good = good && json_is_array(evidence) && member_hash(object, "first_joint", range->first_joint) &&
           member_hash(object, "last_joint", range->last_joint) &&
           member_number(object, "anchor_time", &range->anchor_time_ms);
    for (size_t i = 0; good && i < json_array_size(evidence); i++)
        good = read_evidence(&range->evidence, json_array_get(evidence, i));
    return good && read_headers(&range->headers, object);
}
