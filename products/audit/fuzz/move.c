#include "products/audit/fuzz/move.h"

#include <assert.h>

static const uint8_t mark[32] = "to be signed by the next key";

struct splitting {
    const struct move *move;
    const struct dsdn_field *top;
    struct parts *parts;
    uint32_t at;
};

static struct part *begin_part(struct splitting *s, const struct dsdn_field *f)
{
    struct part *part = &s->parts->all[s->parts->cnt++];
    *part = (struct part){.field = f, .top = s->top, .kind = PART_BYTES, .begin = s->at, .at = s->at};
    return part;
}

static void end_part(struct splitting *s, struct part *part, uint32_t more_bytes)
{
    part->end = s->at += more_bytes;
    part->next = s->parts->cnt;
    assert(s->at <= s->move->len);
}

static uint32_t take_count(struct splitting *s)
{
    const uint8_t *payload = s->move->payload;
    uint32_t count = 0;
    s->at = (uint32_t)(dsdn_varint_get(payload + s->at, payload + s->move->len, &count) - payload);
    return count;
}

static void split_field(struct splitting *s, const struct dsdn_field *f);

static void split_item(struct splitting *s, const struct dsdn_field *list)
{
    struct part *item = begin_part(s, list);
    const bool is_record = list->kind == DSDN_K_list;
    if (is_record) {
        item->kind = PART_RECORD;
        for (const struct dsdn_field *f = dsdn_record_fields(list->record); f->name; f++) split_field(s, f);
    }
    end_part(s, item, is_record ? 0 : 32);
}

static void split_field(struct splitting *s, const struct dsdn_field *f)
{
    const struct dsdn_kind_info *kind = &dsdn_kinds[f->kind];
    struct part *part = begin_part(s, f);
    uint32_t len = kind->form == DSDN_FORM_AMOUNT ? sizeof(uint64_t) : kind->width;
    if (kind->optional && !s->move->payload[s->at++]) {
        part->kind = PART_ABSENT;
        len = 0;
    } else if (kind->form == DSDN_FORM_HASHES || kind->form == DSDN_FORM_RECORDS) {
        part->kind = PART_LIST;
        part->number = take_count(s);
    } else if (kind->form == DSDN_FORM_TEXT || kind->form == DSDN_FORM_BYTES) {
        len = take_count(s);
    } else if (kind->form != DSDN_FORM_HEX) {
        part->kind = PART_NUMBER;
        s->at += kind->form == DSDN_FORM_AMOUNT; /* the asset */
        memcpy(&part->number, s->move->payload + s->at, len);
        if (f->kind == DSDN_K_i32) part->number = (uint64_t)(int64_t)(int32_t)part->number;
    }
    part->at = s->at;
    for (uint64_t i = 0; part->kind == PART_LIST && i < part->number; i++) split_item(s, f);
    end_part(s, part, len);
}

void move_split(const struct move *m, const struct dsdn_event_desc *desc, struct parts *parts)
{
    struct splitting s = {.move = m, .parts = parts};
    parts->cnt = 0;
    for (s.top = dsdn_event_fields(desc); m->kind == MOVE_EVENT && s.top->name; s.top++)
        if (s.top->since <= m->version) split_field(&s, s.top);
}

/* ---- embedded signatures ---- */

const struct dsdn_sign_key *keyring_find(const struct keyring *ring, const uint8_t public_key[32])
{
    for (uint32_t i = 0; i < ring->cnt; i++)
        if (dsdn_equal32(ring->keys[i].public_key, public_key)) return &ring->keys[i];
    return NULL;
}

void move_mark(uint8_t signature[MOVE_SIGNATURE_LEN], const uint8_t signer[32])
{
    memmove(signature + sizeof mark, signer, 32);
    memcpy(signature, mark, sizeof mark);
}

static bool is_signature(const struct part *part)
{
    return part->kind == PART_BYTES && dsdn_kinds[part->field->kind].width == MOVE_SIGNATURE_LEN;
}

const uint8_t *move_marked_signer(const struct move *m, const struct part *part)
{
    return is_signature(part) && dsdn_equal32(m->payload + part->at, mark)
               ? m->payload + part->at + sizeof mark
               : NULL;
}

static bool digest_of(const struct move *m, const struct dsdn_event_desc *desc, const struct part *part,
                      const uint8_t genesis[32], uint8_t digest[32])
{
    return !dsdn_embedded_message(desc, m->version, part->top->name, genesis, m->author, m->nonce, m->payload,
                                  m->len, digest, NULL);
}

void move_sign(struct move *m, const struct dsdn_event_desc *desc, const uint8_t genesis[32],
               const struct keyring *ring)
{
    struct parts parts;
    uint8_t digest[32];
    move_split(m, desc, &parts);
    for (const struct part *part = parts.all; part < parts.all + parts.cnt; part++) {
        const uint8_t *signer = move_marked_signer(m, part);
        const struct dsdn_sign_key *key = signer ? keyring_find(ring, signer) : NULL;
        if (key && digest_of(m, desc, part, genesis, digest)) dsdn_sign(key, digest, m->payload + part->at);
    }
}

void move_unsign(struct move *m, const struct dsdn_event_desc *desc, const uint8_t genesis[32],
                 const struct keyring *ring)
{
    struct parts parts;
    uint8_t digest[32], signature[MOVE_SIGNATURE_LEN];
    move_split(m, desc, &parts);
    for (const struct part *part = parts.all; part < parts.all + parts.cnt; part++) {
        if (!is_signature(part) || !digest_of(m, desc, part, genesis, digest)) continue;
        for (uint32_t i = 0; i < ring->cnt && !move_marked_signer(m, part); i++) {
            dsdn_sign(&ring->keys[i], digest, signature);
            if (memcmp(signature, m->payload + part->at, sizeof signature) == 0)
                move_mark(m->payload + part->at, ring->keys[i].public_key);
        }
    }
}
