#include "bench/race/fold.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <sys/mman.h>

enum { FIRST_SLOTS = 4096, GROWTH = 4, HUGE_PAGES_FROM = 512 << 10 };
#define ROWS_RESERVED ((size_t)1 << 34) /* of address space; only what is touched takes memory */

void *reserve(size_t len)
{
    void *memory =
        mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    require(memory != MAP_FAILED, "no memory");
    if (len > HUGE_PAGES_FROM) madvise(memory, len, MADV_HUGEPAGE);
    return memory;
}

struct map new_map(size_t row_len)
{
    return (struct map){.slots = reserve(FIRST_SLOTS * sizeof(uint64_t)),
                        .mask = FIRST_SLOTS - 1,
                        .rows = reserve(ROWS_RESERVED),
                        .row_len = row_len};
}

void map_grow(struct map *map)
{
    uint64_t *old = map->slots, old_cnt = map->mask + 1;
    map->slots = reserve(GROWTH * old_cnt * sizeof *old);
    map->mask = GROWTH * old_cnt - 1;
    for (uint64_t i = 0; i < old_cnt; i++)
        if (old[i]) map_place(map, old[i]);
    munmap(old, old_cnt * sizeof *old);
}

void fold_init(struct fold *fold)
{
    *fold = (struct fold){new_map(sizeof(struct node)), new_map(sizeof(struct chunk))};
}

static bool precedes(const uint8_t *a, const uint8_t *b)
{
    uint64_t x = __builtin_bswap64(load(a, 8)), y = __builtin_bswap64(load(b, 8));
    return x != y ? x < y : memcmp(a, b, ID_LEN) < 0;
}

void sort_holders(const struct fold *fold, const struct chunk *chunk, const uint8_t *ids[REPLICAS_MAX])
{
    for (uint32_t i = 0; i < chunk->holder_cnt; i++) {
        const uint8_t *id = map_row(&fold->nodes, chunk->holders[i]);
        uint32_t at = i;
        for (; at && precedes(id, ids[at - 1]); at--) ids[at] = ids[at - 1];
        ids[at] = id;
    }
}

/* ---- the digest ---- */

static int by_id(const void *a, const void *b)
{
    return memcmp(*(const void *const *)a, *(const void *const *)b, ID_LEN);
}

static const void **sorted_rows(const struct map *map)
{
    const void **rows = calloc(map->row_cnt + 1, sizeof *rows);
    require(rows, "no memory");
    for (size_t i = 0; i < map->row_cnt; i++) rows[i] = map_row(map, i);
    qsort(rows, map->row_cnt, sizeof *rows, by_id);
    return rows;
}

static void hash_number(EVP_MD_CTX *sha, uint64_t value, size_t len)
{
    EVP_DigestUpdate(sha, &value, len);
}

static void hash_node(EVP_MD_CTX *sha, const struct node *node)
{
    EVP_DigestUpdate(sha, node->id, ID_LEN);
    hash_number(sha, node->capacity, 8);
    hash_number(sha, node->zone, 4);
    hash_number(sha, (uint64_t)node->stake, 8);
    hash_number(sha, node->sequence, 8);
    hash_number(sha, node->address_len, 2);
    EVP_DigestUpdate(sha, node->address, node->address_len);
}

static void hash_chunk(EVP_MD_CTX *sha, const struct chunk *chunk, const struct fold *fold)
{
    const uint8_t *holders[REPLICAS_MAX];
    EVP_DigestUpdate(sha, chunk->id, ID_LEN);
    EVP_DigestUpdate(sha, chunk->uploader, ID_LEN);
    hash_number(sha, chunk->size, 8);
    hash_number(sha, chunk->copies, 1);
    hash_number(sha, chunk->policy, 1);
    hash_number(sha, chunk->deleted, 1);
    hash_number(sha, chunk->sequence, 8);
    hash_number(sha, chunk->holder_cnt, 2);
    sort_holders(fold, chunk, holders);
    for (uint32_t i = 0; i < chunk->holder_cnt; i++) EVP_DigestUpdate(sha, holders[i], ID_LEN);
}

void fold_digest(const struct fold *fold, uint8_t digest[32])
{
    static const char tag[] = "DSDN-BENCH-STATE-1\n";
    const void **nodes = sorted_rows(&fold->nodes), **chunks = sorted_rows(&fold->chunks);
    EVP_MD_CTX *sha = EVP_MD_CTX_new();
    require(sha && EVP_DigestInit_ex(sha, EVP_sha256(), NULL), "OpenSSL has no SHA-256");
    EVP_DigestUpdate(sha, tag, strlen(tag));
    hash_number(sha, fold->nodes.row_cnt, 8);
    hash_number(sha, fold->chunks.row_cnt, 8);
    for (size_t i = 0; i < fold->nodes.row_cnt; i++) hash_node(sha, nodes[i]);
    for (size_t i = 0; i < fold->chunks.row_cnt; i++) hash_chunk(sha, chunks[i], fold);
    EVP_DigestFinal_ex(sha, digest, NULL);
    EVP_MD_CTX_free(sha);
    free(nodes);
    free(chunks);
}
