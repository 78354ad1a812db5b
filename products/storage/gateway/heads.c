/* heads.c: what files are like, as their first chunks say.  These are named by their hash, so what is
 * remembered is never out of date; whether a file may be read is asked of the log each time. */
#include "products/storage/gateway/private.h"

#include <stdlib.h>

static struct head **slot_of(struct dsdn_gateway *g, const uint8_t content[32])
{
    return &g->heads[dsdn_load32(content) % HEADS];
}

struct head *head_find(struct dsdn_gateway *g, const uint8_t content[32])
{
    struct head *head = *slot_of(g, content);
    if (!head || !dsdn_equal32(head->content, content)) return NULL;
    head->refs++;
    return head;
}

void head_drop(struct head *head)
{
    if (!head || --head->refs) return;
    free(head->bytes);
    free(head);
}

static void forget(struct dsdn_gateway *g, struct head **slot)
{
    if (!*slot) return;
    g->heads_len -= (*slot)->len;
    head_drop(*slot);
    *slot = NULL;
}

/* Takes its place, and an eighth of the memory with all others: the next ones in turn go for it. */
static void remember(struct dsdn_gateway *g, struct head *head)
{
    struct head **slot = slot_of(g, head->content);
    forget(g, slot);
    while (g->heads_len + head->len > g->o.memory_max / 8 && g->heads_len)
        forget(g, &g->heads[g->heads_turn++ % HEADS]);
    *slot = head;
    head->refs++;
    g->heads_len += head->len;
}

int head_keep(struct dsdn_gateway *g, const uint8_t content[32], uint8_t *bytes, uint32_t len,
              uint32_t chunks, struct head **out, struct dsdn_error *error)
{
    uint8_t hash[32];
    struct head *head = calloc(1, sizeof *head);
    *out = NULL;
    dsdn_sha256(bytes, len, hash);
    int rc = !head ? dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a file") : DSDN_OK;
    if (!rc && !dsdn_equal32(hash, content))
        rc = dsdn_fail(error, DSDN_E_PROOF, "its first chunk does not match the log");
    if (!rc && dsdn_file_enc_of(bytes, len) != DSDN_FILE_PLAIN)
        rc = dsdn_fail(error, DSDN_E_FORMAT, "it is not a public file");
    if (!rc) rc = dsdn_file_read_manifest(bytes, len, chunks, NULL, &head->file, &head->inside, error);
    if (rc) {
        free(head);
        free(bytes);
        return rc;
    }
    head->bytes = bytes;
    head->len = len;
    head->refs = 1;
    memcpy(head->content, content, 32);
    remember(g, head);
    *out = head;
    return DSDN_OK;
}

void heads_free(struct dsdn_gateway *g)
{
    for (uint32_t i = 0; i < HEADS; i++) forget(g, &g->heads[i]);
}
