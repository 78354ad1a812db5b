/* map_moves.c: transactions that change the map (docs/formats/spool.md).
 *
 *     kind u8 ‖ k u8 ‖ m u8 ‖ copies u8 ‖ moves in the order of their packs: pack u64 ‖ from u64 ‖ place */
#include "products/storage/buckets/map_private.h"

#include <stdlib.h>

enum { HEADER_LEN = 4, FROM_AT = 8, PLACE_AT = 16, MOVE_LEN = PLACE_AT + MAP_PLACE_LEN };

static int compare_moves(const void *left, const void *right)
{
    uint64_t a = dsdn_load64(left), b = dsdn_load64(right);
    return (a > b) - (a < b);
}

bool moves_valid(struct dsdn_view v)
{
    if (v.len < HEADER_LEN || (v.len - HEADER_LEN) % MOVE_LEN || v.bytes[0] > MOVES_NEW_VOLUME) return false;
    const uint8_t *first = v.bytes + HEADER_LEN, k = v.bytes[1], m = v.bytes[2], copies = v.bytes[3];
    bool is_new = v.bytes[0] == MOVES_NEW_VOLUME;
    if (is_new && (v.len == HEADER_LEN || !k != !m || k + m > VOLUME_PIECES_MAX || !copies)) return false;
    for (const uint8_t *p = first; p < v.bytes + v.len; p += MOVE_LEN) {
        struct pack_place place;
        if (!map_place_decode(p + PLACE_AT, &place) || (p > first && compare_moves(p - MOVE_LEN, p) >= 0))
            return false;
        if (is_new && (!place.volume || place.volume != dsdn_load64(first + PLACE_AT))) return false;
    }
    return true;
}

enum moves_kind moves_kind(const struct transaction *t)
{
    return (enum moves_kind)t->moves.bytes[0];
}

struct volume_code moves_code(const struct transaction *t)
{
    return (struct volume_code){t->moves.bytes[1], t->moves.bytes[2], t->moves.bytes[3]};
}

uint32_t moves_cnt(const struct transaction *t)
{
    return (uint32_t)((t->moves.len - HEADER_LEN) / MOVE_LEN);
}

struct map_move moves_at(const struct transaction *t, uint32_t index)
{
    const uint8_t *p = t->moves.bytes + HEADER_LEN + (size_t)index * MOVE_LEN;
    struct map_move move = {.pack = dsdn_load64(p), .from = dsdn_load64(p + FROM_AT)};
    (void)map_place_decode(p + PLACE_AT, &move.to);
    return move;
}

static struct pack_place find_place(const struct bucket *b, uint64_t after, uint64_t pack, bool is_new)
{
    struct pack_place place = {0};
    uint8_t key[8];
    dsdn_store64(key, pack);
    for (const struct transaction *t = LIST_FIRST(&b->moves); t && t->header.serial > after && !place.volume;
         t = LIST_NEXT(t, of_moves)) {
        if ((moves_kind(t) == MOVES_NEW_VOLUME) != is_new) continue;
        const uint8_t *found =
            bsearch(key, t->moves.bytes + HEADER_LEN, moves_cnt(t), MOVE_LEN, compare_moves);
        if (found) (void)map_place_decode(found + PLACE_AT, &place);
    }
    return place;
}

struct pack_place moves_new_place(const struct bucket *b, uint64_t after, uint64_t pack)
{
    return find_place(b, after, pack, true);
}

struct pack_place moves_next_place(const struct bucket *b, uint64_t pack)
{
    return find_place(b, b->published, pack, false);
}

bool map_volume_is_busy(const struct bucket *b, uint64_t volume)
{
    for (const struct transaction *t = LIST_FIRST(&b->moves); t; t = LIST_NEXT(t, of_moves))
        for (uint32_t i = moves_kind(t) == MOVES_NEW_VOLUME ? 1 : moves_cnt(t); i--;)
            if (moves_at(t, i).to.volume == volume) return true;
    return packs_volume_member(b->space->packs, &b->id, volume) != 0;
}

static int add(struct bucket *b, enum moves_kind kind, struct volume_code code, const struct map_move *moves,
               uint32_t cnt, uint64_t *serial, struct dsdn_error *error)
{
    size_t len = HEADER_LEN + (size_t)cnt * MOVE_LEN;
    uint8_t *bytes = malloc(len);
    if (!bytes) return map_no_memory(error);
    uint8_t *p = mempcpy(bytes, (const uint8_t[]){(uint8_t)kind, code.k, code.m, code.copies}, HEADER_LEN);
    for (uint32_t i = 0; i < cnt; i++, p += MOVE_LEN) {
        dsdn_store64(p, moves[i].pack);
        dsdn_store64(p + FROM_AT, moves[i].from);
        map_place_encode(&moves[i].to, p + PLACE_AT);
    }
    qsort(bytes + HEADER_LEN, cnt, MOVE_LEN, compare_moves);
    int rc = write_moves(b, (struct dsdn_view){bytes, len}, serial, error);
    free(bytes);
    return rc;
}

int map_write(struct bucket *b, const struct map_move *moves, uint32_t cnt, bool rewrite, uint64_t *serial,
              struct dsdn_error *error)
{
    int rc = write_begin_moves(b, error);
    if (rc) return rc;
    if (cnt > MAP_MOVES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a transaction moves at most %d packs", MAP_MOVES_MAX);
    return add(b, rewrite ? MOVES_REWRITE : MOVES_PLAIN, (struct volume_code){0}, moves, cnt, serial, error);
}

/* It is accepted even after a takeover, or if memory is short: acknowledged writes depend on it. */
int moves_record_volume(void *bucket, struct packs_volume *volume, struct dsdn_error *error)
{
    struct bucket *b = bucket;
    struct map_move *moves = malloc(volume->cnt * sizeof *moves);
    if (!moves) return map_no_memory(error);
    for (uint32_t i = 0; i < volume->cnt; i++)
        moves[i] = (struct map_move){.pack = volume->packs[i].id, .to = volume->packs[i].place};
    uint64_t visible = space_serial(b->space);
    int rc = add(b, MOVES_NEW_VOLUME, volume->code, moves, volume->cnt, &volume->serial, error);
    free(moves);
    b->space->volume_serials = b->space->serial - visible;
    b->space->changed |= !rc;
    return rc;
}
