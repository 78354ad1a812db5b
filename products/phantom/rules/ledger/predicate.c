/* predicate.c: encoding and evaluating predicates. */
#include "products/phantom/rules/ledger/predicate.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/crypto/schnorr.h"

enum { VERSION = 0 };

static size_t proof_len(enum phantom_node_kind kind)
{
    return kind == PHANTOM_NODE_KEY ? 64 : 32;
}

/* Returns what is wrong with the shape of the tree, or NULL. */
static const char *shape_fault(const struct phantom_predicate *p)
{
    uint32_t missing[PHANTOM_PREDICATE_DEPTH + 1] = {1}, depth = 0, leaves = 0; /* subtrees still to come, by level */
    if (p->cnt > PHANTOM_PREDICATE_NODES) return "it has too many nodes";
    for (const struct phantom_predicate_node *node = p->nodes; node < p->nodes + p->cnt; node++) {
        if (!missing[depth]) return "nodes follow the end of the tree";
        missing[depth]--;
        if (node->kind == PHANTOM_NODE_THRESHOLD) {
            if (node->m < 1 || node->m > node->n) return "a threshold must be between 1 and the number of its subtrees";
            if (depth == PHANTOM_PREDICATE_DEPTH) return "it has more than 3 levels of thresholds";
            missing[++depth] = node->n;
            continue;
        }
        if (node->kind > PHANTOM_NODE_NEXT) return "a node is of an unknown kind";
        if (node->kind == PHANTOM_NODE_NEXT && (node->output.datum.len > PHANTOM_DATUM_MAX || node->output.shard >= PHANTOM_SHARDS_MAX ||
                                                node->output.kind > PHANTOM_LOCK_PREDICATE))
            return "the output of a `next` leaf is invalid";
        if (++leaves > PHANTOM_PREDICATE_LEAVES) return "it has more than 16 leaves";
        while (depth && !missing[depth]) depth--;
    }
    return missing[depth] ? "the tree is incomplete" : NULL;
}

static int check_shape(const struct phantom_predicate *p, struct dsdn_error *error)
{
    const char *fault = shape_fault(p);
    return fault ? dsdn_fail(error, DSDN_E_MALFORMED, "invalid predicate: %s", fault) : DSDN_OK;
}

static uint8_t *put_node(const struct phantom_predicate_node *node, bool proofs, uint8_t *p)
{
    *p++ = (uint8_t)node->kind;
    switch (node->kind) {
    case PHANTOM_NODE_THRESHOLD:
        *p++ = node->m;
        *p++ = node->n;
        return p;
    case PHANTOM_NODE_AFTER: dsdn_store64(p, node->index); return p + 8;
    case PHANTOM_NODE_NEXT: return phantom_output_put(&node->output, p);
    default:
        memcpy(p, node->hash, 32);
        p[32] = proofs && node->proof;
        if (!p[32]) return p + 33;
        memcpy(p + 33, node->proof, proof_len(node->kind));
        return p + 33 + proof_len(node->kind);
    }
}

/* A valid tree takes at most 1 + 16 * 98 + 33 * 3 bytes. */
static uint32_t put_tree(const struct phantom_predicate *p, bool proofs, uint8_t out[PHANTOM_WITNESS_MAX])
{
    uint8_t *end = out;
    *end++ = VERSION;
    for (uint32_t i = 0; i < p->cnt; i++) end = put_node(&p->nodes[i], proofs, end);
    return (uint32_t)(end - out);
}

int phantom_predicate_encode(const struct phantom_predicate *p, uint8_t out[PHANTOM_WITNESS_MAX], uint32_t *len,
                             struct dsdn_error *error)
{
    int rc = check_shape(p, error);
    if (!rc) *len = put_tree(p, true, out);
    return rc;
}

void phantom_predicate_lock(const struct phantom_predicate *p, uint8_t lock[32])
{
    uint8_t bytes[PHANTOM_WITNESS_MAX];
    phantom_blake3_tagged("phantom/predicate/1", bytes, put_tree(p, false, bytes), lock);
}

static const uint8_t *get_node(const uint8_t *p, const uint8_t *end, struct phantom_predicate_node *node)
{
    *node = (struct phantom_predicate_node){.kind = (enum phantom_node_kind)p[0]};
    switch (*p++) {
    case PHANTOM_NODE_THRESHOLD: return (p = dsdn_get_u8(p, end, &node->m, 0)) ? dsdn_get_u8(p, end, &node->n, 0) : NULL;
    case PHANTOM_NODE_KEY: return (p = dsdn_get_hash(p, end, &node->hash, 0)) ? dsdn_get_opt_sig(p, end, &node->proof, 0) : NULL;
    case PHANTOM_NODE_PREIMAGE: return (p = dsdn_get_hash(p, end, &node->hash, 0)) ? dsdn_get_opt_hash(p, end, &node->proof, 0) : NULL;
    case PHANTOM_NODE_AFTER: return dsdn_get_u64(p, end, &node->index, 0);
    case PHANTOM_NODE_NEXT: return phantom_get_output(p, end, &node->output);
    default: return NULL;
    }
}

int phantom_predicate_decode(const uint8_t *bytes, size_t len, struct phantom_predicate *p, struct dsdn_error *error)
{
    if (!len || bytes[0] != VERSION) return dsdn_fail(error, DSDN_E_MALFORMED, "invalid predicate: it does not start with version 0");
    const uint8_t *at = bytes + 1, *end = bytes + len;
    for (p->cnt = 0; at < end; p->cnt++) {
        if (p->cnt == PHANTOM_PREDICATE_NODES) return dsdn_fail(error, DSDN_E_MALFORMED, "invalid predicate: it has too many nodes");
        if (!(at = get_node(at, end, &p->nodes[p->cnt])))
            return dsdn_fail(error, DSDN_E_MALFORMED, "invalid predicate: node %u is truncated or of an unknown kind", p->cnt);
    }
    return check_shape(p, error);
}

static bool proof_valid(const struct phantom_predicate_node *node, const uint8_t id[32])
{
    uint8_t hash[32];
    if (node->kind == PHANTOM_NODE_KEY) return phantom_schnorr_verify(node->hash, id, node->proof);
    phantom_blake3(node->proof, 32, hash);
    return dsdn_equal32(hash, node->hash);
}

static bool pays(const struct phantom_rec_output *output, struct phantom_rec_output wanted)
{
    if (!output || output->value < wanted.value) return false;
    wanted.value = output->value;
    return phantom_output_compare(output, &wanted) == 0;
}

int phantom_predicate_verify(const struct phantom_predicate *p, const uint8_t id[32], uint64_t not_before,
                             const struct phantom_rec_output *first, struct dsdn_error *error)
{
    /* Backwards through the preorder, the results of a node's subtrees are on top of the stack. */
    bool stack[PHANTOM_PREDICATE_LEAVES] = {0};
    uint32_t height = 0;
    int rc = check_shape(p, error);
    if (rc) return rc;
    for (uint32_t i = p->cnt; i-- > 0;) {
        const struct phantom_predicate_node *node = &p->nodes[i];
        uint32_t holding = 0;
        switch (node->kind) {
        case PHANTOM_NODE_THRESHOLD:
            for (uint32_t k = 0; k < node->n && height; k++) holding += stack[--height];
            stack[height++] = holding >= node->m;
            break;
        case PHANTOM_NODE_AFTER: stack[height++] = not_before >= node->index; break;
        case PHANTOM_NODE_NEXT: stack[height++] = pays(first, node->output); break;
        default:
            if (node->proof && !proof_valid(node, id))
                return dsdn_fail(error, DSDN_E_SIGNATURE, "the %s for node %u of the predicate is wrong",
                                 node->kind == PHANTOM_NODE_KEY ? "signature" : "preimage", i);
            stack[height++] = node->proof != NULL;
        }
    }
    return stack[0] ? DSDN_OK : dsdn_fail(error, DSDN_E_SIGNATURE, "the predicate is not satisfied");
}
