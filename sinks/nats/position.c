#include "sinks/nats/position.h"

#include "log/base.h"

#include <stdlib.h>
#include <string.h>

char *nats_decimal(char *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;
    do digits[--at] = (char)('0' + number % 10);
    while (number /= 10);
    out = mempcpy(out, digits + at, sizeof digits - at);
    *out = 0;
    return out;
}

static bool is_of_batch(enum nats_kind kind)
{
    return kind == NATS_CHANGE || kind == NATS_BATCH;
}

void nats_position_write(const struct nats_position *p, char id[NATS_ID_CAP])
{
    char *at = id;
    *at++ = (char)p->kind;
    *at++ = '1';
    const uint64_t numbers[] = {p->next - is_of_batch(p->kind), p->index, p->link};
    for (size_t i = 0; i < 3; i++) {
        *at++ = '.';
        at = nats_decimal(at, numbers[i]);
    }
    *at++ = '.';
    dsdn_hex_encode(p->hash, NATS_HASH_LEN, at);
    at += (size_t)2 * NATS_HASH_LEN;
    *at++ = '.';
    dsdn_hex_encode(p->genesis, NATS_GENESIS_LEN, at);
}

bool nats_position_read(const char *id, struct nats_position *p)
{
    uint64_t numbers[3];
    char again[NATS_ID_CAP], *end;
    if (!*id || !strchr("stcbr", *id) || id[1] != '1') return false;
    const char *at = id + 2;
    for (size_t i = 0; i < 3; i++, at = end) {
        if (*at != '.') return false;
        numbers[i] = strtoull(at + 1, &end, 10);
        if (numbers[i] >> 62) return false;
    }
    *p = (struct nats_position){.kind = (enum nats_kind)id[0], .index = numbers[1], .link = numbers[2]};
    p->next = numbers[0] + is_of_batch(p->kind);
    if (strlen(at) != 2 + 2 * NATS_HASH_LEN + 2 * NATS_GENESIS_LEN || !dsdn_hex_decode(at + 1, NATS_HASH_LEN, p->hash) ||
        !dsdn_hex_decode(at + 2 + (size_t)2 * NATS_HASH_LEN, NATS_GENESIS_LEN, p->genesis))
        return false;
    nats_position_write(p, again);
    return strcmp(id, again) == 0 && !p->link == (p->kind == NATS_STATE_ROW || p->kind == NATS_START);
}
