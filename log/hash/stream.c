/* Running hashes.  Their state is OpenSSL's. */
#include "log/hash/context.h"
#include "log/hash/plan.h"

/* The three functions fail on no input that is possible here. */
void dsdn_sha256_init(struct dsdn_sha256 *s)
{
    SHA256_Init(context(s));
}

void dsdn_sha256_update(struct dsdn_sha256 *s, const void *bytes, size_t len)
{
    if (len) SHA256_Update(context(s), bytes, len);
}

void dsdn_sha256_final(struct dsdn_sha256 *s, uint8_t out[32])
{
    SHA256_Final(out, context(s));
}

void dsdn_sha256(const void *bytes, size_t len, uint8_t out[32])
{
    struct dsdn_sha256 s;
    dsdn_sha256_init(&s);
    dsdn_sha256_update(&s, bytes, len);
    dsdn_sha256_final(&s, out);
}

void dsdn_tag_init(struct dsdn_sha256 *s, const char *tag)
{
    uint8_t len = (uint8_t)strlen(tag);
    dsdn_sha256_init(s);
    dsdn_sha256_update(s, &len, 1);
    dsdn_sha256_update(s, tag, len);
}

void dsdn_tagged(const char *tag, const void *bytes, size_t len, uint8_t out[32])
{
    struct dsdn_sha256 s;
    dsdn_tag_init(&s, tag);
    dsdn_sha256_update(&s, bytes, len);
    dsdn_sha256_final(&s, out);
}

void dsdn_sha256_blocks(uint32_t state[8], const uint8_t *at, size_t blocks)
{
    struct dsdn_sha256 s;
    dsdn_sha256_init(&s);
    memcpy(context(&s)->h, state, 32);
    dsdn_sha256_update(&s, at, 64 * blocks);
    memcpy(state, context(&s)->h, 32);
}

/* Fills up the block that a state has begun, if the bytes reach that far. */
static void fill_block(struct dsdn_sha256 *s, const uint8_t **bytes, size_t *len)
{
    size_t part = (64 - context(s)->num) % 64;
    if (part > *len) part = *len;
    dsdn_sha256_update(s, *bytes, part);
    *bytes += part;
    *len -= part;
}

void dsdn_sha256_update_two(struct dsdn_sha256 *a, const uint8_t *a_bytes, size_t a_len, struct dsdn_sha256 *b,
                            const uint8_t *b_bytes, size_t b_len)
{
    const struct dsdn_hash_plan *plan = dsdn_hash_plan();
    const struct dsdn_sha256_backend *backend = plan->narrow->two || !plan->wide ? plan->narrow : plan->wide;
    if (backend->two && a_len && b_len) {
        fill_block(a, &a_bytes, &a_len);
        fill_block(b, &b_bytes, &b_len);
        size_t blocks = (a_len < b_len ? a_len : b_len) / 64;
        if (blocks) { /* then neither has begun a block */
            backend->two((uint32_t *[2]){context(a)->h, context(b)->h}, (const uint8_t *[2]){a_bytes, b_bytes}, blocks);
            count_blocks(context(a), blocks);
            count_blocks(context(b), blocks);
            a_bytes += 64 * blocks, a_len -= 64 * blocks;
            b_bytes += 64 * blocks, b_len -= 64 * blocks;
        }
    }
    dsdn_sha256_update(a, a_bytes, a_len);
    dsdn_sha256_update(b, b_bytes, b_len);
}

void dsdn_sha256_beside(struct dsdn_sha256 *s, const uint8_t *bytes, size_t len, const struct dsdn_sha256_job *jobs, size_t cnt)
{
    const struct dsdn_sha256_backend *narrow = dsdn_hash_plan()->narrow;
    if (!narrow->beside) {
        dsdn_sha256_update(s, bytes, len);
        dsdn_sha256_many(jobs, cnt);
        return;
    }
    fill_block(s, &bytes, &len);
    size_t blocks = len / 64; /* if there are any, s has not begun a block */
    narrow->beside(context(s)->h, bytes, blocks, jobs, cnt);
    count_blocks(context(s), blocks);
    dsdn_sha256_update(s, bytes + 64 * blocks, len % 64);
}
