#include "audit/range_json.h"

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
    if (range->reposts.len) dsdn_text_member_hex(t, "reposts", range->reposts.bytes, range->reposts.len);
}

static bool read_reposts(struct dsdn_buffer *reposts, const json_t *hex)
{
    const size_t len = json_string_length(hex) / 2;
    if (!hex) return true;
    if (!len || len % REPOST_LEN || dsdn_buffer_reserve(reposts, len, NULL)) return false;
    reposts->len = len;
    return dsdn_json_hex(hex, reposts->bytes, len);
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
    return good && read_reposts(&range->reposts, json_object_get(object, "reposts"));
}
