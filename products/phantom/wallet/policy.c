#include "products/phantom/wallet/policy.h"

#include "log/typed.h"
#include "products/phantom/wallet/bech32m.h"
#include "products/phantom/wallet/request.h"

#include <stdlib.h>

struct parser {
    struct phantom_policy *policy;
    const char *next;
    char word[PHANTOM_ADDRESS_CAP]; /* the latest word */
    size_t word_at;
    struct dsdn_error *error;
};

void phantom_policy_key_format(const uint8_t key[32], char text[PHANTOM_KEY_TEXT_CAP])
{
    phantom_bech32m_encode(text, "pckey", 0, key, 32);
}

static int fail(struct parser *p, const char *problem)
{
    return dsdn_fail(p->error, DSDN_E_USAGE, "invalid policy at character %zu (not counting spaces): %s",
                     p->word_at + 1, problem);
}

static bool accept_character(struct parser *p, char character)
{
    if (*p->next != character) return false;
    p->next++;
    return true;
}

static int expect(struct parser *p, char character)
{
    if (accept_character(p, character)) return 0;
    p->word_at = (size_t)(p->next - p->policy->text);
    return fail(p, character == ',' ? "expected a comma" : "expected a closing parenthesis");
}

static int read_word(struct parser *p)
{
    size_t len = strcspn(p->next, "(),");
    p->word_at = (size_t)(p->next - p->policy->text);
    if (len == 0 || len >= sizeof p->word) return fail(p, len ? "this word is too long" : "a value is missing");
    memcpy(p->word, p->next, len);
    p->word[len] = 0;
    p->next += len;
    return 0;
}

static int read_number(struct parser *p, size_t digits_max, uint64_t *number)
{
    int rc = read_word(p);
    if (rc) return rc;
    size_t digits = strspn(p->word, "0123456789");
    if (p->word[digits] || digits > digits_max) return fail(p, "this is not a number, or it is too large");
    *number = strtoull(p->word, NULL, 10);
    return 0;
}

static int word_as_key(struct parser *p, uint8_t point[33])
{
    struct phantom_bech32m code;
    struct dsdn_error cause;
    if (phantom_bech32m_decode(&code, p->word, strlen(p->word), 90, &cause)) return fail(p, cause.message);
    point[0] = 2;
    if (strcmp(code.prefix, "pckey") != 0 || phantom_bech32m_bytes(&code, 1, point + 1, 32) != 32 ||
        code.groups[0] || !phantom_point_valid(point))
        return fail(p, "expected a key that `dsdn-wallet key` printed (pckey1...)");
    return 0;
}

static int read_group(struct parser *p, struct phantom_policy_node *node)
{
    struct phantom_policy *policy = p->policy;
    node->kind = PHANTOM_NODE_KEY;
    node->first_member = (uint8_t)policy->member_cnt;
    do {
        if (policy->member_cnt == PHANTOM_POLICY_MEMBERS) return fail(p, "groups have at most 32 members in all");
        int rc = read_word(p);
        if (!rc) rc = word_as_key(p, policy->members[policy->member_cnt++]);
        if (rc) return rc;
        node->member_cnt++;
    } while (accept_character(p, ','));

    uint8_t *keys = (uint8_t *)policy->members + 33 * (size_t)node->first_member;
    phantom_musig_sort(keys, node->member_cnt);
    for (size_t i = 1; i < node->member_cnt; i++)
        if (memcmp(keys + 33 * i, keys + 33 * (i - 1), 33) == 0) return fail(p, "a key is in this group twice");
    struct phantom_musig_group group;
    if (node->member_cnt < 2 || !phantom_musig_group(&group, keys, node->member_cnt, NULL))
        return fail(p, "a group needs at least two keys");
    memcpy(node->hash, group.point + 1, 32);
    return 0;
}

static int read_next(struct parser *p, struct phantom_policy_node *node)
{
    struct phantom_address address;
    struct dsdn_error cause;
    int rc = read_word(p);
    if (rc) return rc;
    if (phantom_address_parse(&address, p->word, &cause)) return fail(p, cause.message);
    if (address.silent) return fail(p, "next() cannot name a silent address");
    *node = (struct phantom_policy_node){.kind = PHANTOM_NODE_NEXT, .shard = address.shard, .lock_kind = address.kind};
    memcpy(node->hash, address.lock, 32);
    if ((rc = expect(p, ',')) || (rc = read_word(p))) return rc;
    return phantom_amount_parse(&node->number, p->word, &cause) ? fail(p, cause.message) : 0;
}

static int read_preimage(struct parser *p, struct phantom_policy_node *node)
{
    node->kind = PHANTOM_NODE_PREIMAGE;
    int rc = read_word(p);
    if (rc || (strlen(p->word) == 64 && dsdn_hex_decode(p->word, 32, node->hash))) return rc;
    return fail(p, "expected a BLAKE3 hash of 64 hexadecimal digits");
}

static int read_node(struct parser *p);

/* The recursion is bounded by the number of nodes. */
static int read_threshold(struct parser *p, struct phantom_policy_node *node) /* NOLINT(misc-no-recursion) */
{
    uint64_t m = 0;
    int rc = read_number(p, 2, &m);
    node->kind = PHANTOM_NODE_THRESHOLD;
    node->m = (uint8_t)m;
    for (; !rc && accept_character(p, ','); node->n++) rc = read_node(p);
    return rc;
}

static int read_node(struct parser *p) /* NOLINT(misc-no-recursion) */
{
    int rc = read_word(p);
    if (rc) return rc;
    if (p->policy->node_cnt == PHANTOM_PREDICATE_NODES) return fail(p, "the policy has too many parts");
    struct phantom_policy_node *node = &p->policy->nodes[p->policy->node_cnt++];
    if (!accept_character(p, '(')) {
        uint8_t point[33] = {0};
        rc = word_as_key(p, point);
        node->kind = PHANTOM_NODE_KEY;
        memcpy(node->hash, point + 1, 32);
        return rc;
    }
    if (strcmp(p->word, "musig") == 0) {
        rc = read_group(p, node);
    } else if (strcmp(p->word, "thresh") == 0) {
        rc = read_threshold(p, node);
    } else if (strcmp(p->word, "preimage") == 0) {
        rc = read_preimage(p, node);
    } else if (strcmp(p->word, "next") == 0) {
        rc = read_next(p, node);
    } else if (strcmp(p->word, "after") == 0) {
        node->kind = PHANTOM_NODE_AFTER;
        rc = read_number(p, 18, &node->number);
    } else {
        rc = fail(p, "expected musig, thresh, preimage, after or next");
    }
    return rc ? rc : expect(p, ')');
}

void phantom_policy_predicate(const struct phantom_policy *policy, struct phantom_predicate *predicate)
{
    predicate->cnt = policy->node_cnt;
    for (uint32_t i = 0; i < policy->node_cnt; i++) {
        const struct phantom_policy_node *node = &policy->nodes[i];
        predicate->nodes[i] = (struct phantom_predicate_node){
            .kind = node->kind, .m = node->m, .n = node->n, .hash = node->hash, .index = node->number,
            .output = {.value = node->number, .shard = node->shard, .kind = node->lock_kind, .lock = node->hash}};
    }
}

static int derive_lock(struct phantom_policy *policy, struct dsdn_error *error)
{
    if (policy->nodes[0].kind == PHANTOM_NODE_KEY) {
        memcpy(policy->lock, policy->nodes[0].hash, 32);
        return 0;
    }
    struct phantom_predicate predicate;
    struct dsdn_error cause;
    uint8_t witness[PHANTOM_WITNESS_MAX];
    uint32_t len;
    phantom_policy_predicate(policy, &predicate);
    if (phantom_predicate_encode(&predicate, witness, &len, &cause))
        return dsdn_fail(error, DSDN_E_USAGE, "the policy gives an %s", cause.message);
    policy->kind = PHANTOM_LOCK_PREDICATE;
    phantom_predicate_lock(&predicate, policy->lock);
    return 0;
}

int phantom_policy_parse(struct phantom_policy *policy, const char *text, size_t len, struct dsdn_error *error)
{
    struct parser p = {.policy = policy, .next = policy->text, .error = error};
    *policy = (struct phantom_policy){0};
    dsdn_typed_value(&text, &len);
    for (size_t i = 0; i < len; i++) {
        if (text[i] && strchr(" \t\r\n", text[i])) continue;
        if (text[i] < '!' || text[i] > '~') return fail(&p, "this character is not printable ASCII");
        if (p.word_at == PHANTOM_POLICY_MAX) return fail(&p, "a policy has at most 4096 characters");
        policy->text[p.word_at++] = text[i];
    }
    int rc = read_node(&p);
    p.word_at = (size_t)(p.next - policy->text);
    if (!rc && *p.next) rc = fail(&p, "text follows the end of the policy");
    return rc ? rc : derive_lock(policy, error);
}

uint32_t phantom_policy_witness_len(const struct phantom_policy *policy)
{
    static const uint8_t proof[64];
    struct phantom_predicate predicate;
    uint8_t witness[PHANTOM_WITNESS_MAX];
    uint32_t len = 64;
    if (policy->kind == PHANTOM_LOCK_KEY) return len;
    phantom_policy_predicate(policy, &predicate);
    for (uint32_t i = 0; i < predicate.cnt; i++) predicate.nodes[i].proof = proof;
    (void)phantom_predicate_encode(&predicate, witness, &len, NULL); /* parsing has encoded it */
    return len;
}

bool phantom_policy_has_key(const struct phantom_policy *policy, const uint8_t key[32])
{
    for (uint32_t i = 0; i < policy->node_cnt; i++)
        if (policy->nodes[i].kind == PHANTOM_NODE_KEY && dsdn_equal32(policy->nodes[i].hash, key)) return true;
    for (uint32_t i = 0; i < policy->member_cnt; i++)
        if (dsdn_equal32(policy->members[i] + 1, key)) return true;
    return false;
}

/* Judges the subtree at *at, and moves *at past it. */
static bool is_open(const struct phantom_policy *policy, uint32_t *at)
{
    const struct phantom_policy_node *node = &policy->nodes[(*at)++];
    if (node->kind != PHANTOM_NODE_THRESHOLD) return node->kind == PHANTOM_NODE_AFTER || node->kind == PHANTOM_NODE_NEXT;
    uint32_t open = 0;
    for (uint32_t i = 0; i < node->n; i++) open += is_open(policy, at);
    return open >= node->m;
}

bool phantom_policy_is_open(const struct phantom_policy *policy)
{
    uint32_t at = 0;
    return is_open(policy, &at);
}
