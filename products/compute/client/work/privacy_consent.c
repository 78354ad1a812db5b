#include "products/compute/client/work/privacy_consent.h"

#include "log/private_dir.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "statemachine/partial.h"
#include "views/address.h"

#include <assert.h>
#include <strings.h>
#include <unistd.h>

#define FOLDER   "accepted-nodes"
#define OPERATOR "op:" /* before its key, in a text */

enum { NETWORK_BYTES = 8, HEX_LEN = 64, DIGITS_MIN = 8, DIGITS_SHOWN = 16 };

/* ---- names ---- */

const uint8_t *client_consent_operator_of(const struct dsdn *a, const uint8_t node[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const uint32_t row = dsdn_node_find(s, node);
    return row == DSDN_NO_ROW ? nullptr : dsdn_node_at(s, row)->operator;
}

bool client_consent_has_name(const struct consent *c, const uint8_t id[32], bool is_operator)
{
    for (uint32_t i = 0; i < c->cnt; i++)
        if (c->names[i].is_operator == is_operator && dsdn_equal32(c->names[i].id, id)) return true;
    return false;
}

static size_t name_len(bool is_operator)
{
    return (is_operator ? strlen(OPERATOR) : 0) + HEX_LEN + 1;
}

bool client_consent_add(struct consent *c, const uint8_t id[32], bool is_operator)
{
    size_t len = sizeof CONSENT_RECOMMENDED + sizeof CONSENT_ACCEPTED + name_len(is_operator);
    if (client_consent_has_name(c, id, is_operator)) return true;
    for (uint32_t i = 0; i < c->cnt; i++) len += name_len(c->names[i].is_operator);
    if (c->cnt == CONSENT_NAMES_MAX || len > CONSENT_TEXT_CAP) return false;
    memcpy(c->names[c->cnt].id, id, 32);
    c->names[c->cnt++].is_operator = is_operator;
    return true;
}

bool client_consent_allows(const struct dsdn *a, const struct consent *c, const uint8_t node[32])
{
    if (c->any || client_consent_has_name(c, node, false)) return true;
    const uint8_t *key = client_consent_operator_of(a, node);
    return key && (client_consent_has_name(c, key, true) ||
                   (c->recommended && dsdn_operator_allowed(follower_state(&a->follower), key)));
}

/* ---- the text ---- */

static bool is_word(const char *text, size_t len, const char *word)
{
    return len == strlen(word) && memcmp(text, word, len) == 0;
}

static bool read_word(const char *text, size_t len, struct consent *c)
{
    bool *flag = is_word(text, len, CONSENT_ANY)           ? &c->any
                 : is_word(text, len, CONSENT_RECOMMENDED) ? &c->recommended
                 : is_word(text, len, CONSENT_ACCEPTED)    ? &c->accepted
                                                           : nullptr;
    if (flag) *flag = true;
    return flag;
}

struct consent client_consent_read(const char *text)
{
    struct consent c = {.recommended = !*text, .accepted = !*text};
    for (size_t len; *text; text += len + (text[len] == ',')) {
        uint8_t id[32];
        len = strcspn(text, ",");
        const bool is_operator = strncmp(text, OPERATOR, strlen(OPERATOR)) == 0;
        if (!read_word(text, len, &c) && len + 1 == name_len(is_operator) &&
            dsdn_hex_decode(text + len - HEX_LEN, sizeof id, id))
            (void)client_consent_add(&c, id, is_operator); /* what has been written fits */
    }
    return c;
}

void client_consent_write(const struct consent *c, char text[CONSENT_TEXT_CAP])
{
    char *end = memset(text, 0, CONSENT_TEXT_CAP), hex[HEX_LEN + 1];
    if (c->any) {
        strcpy(text, CONSENT_ANY);
        return;
    }
    for (uint32_t i = 0; i < c->cnt; i++) {
        dsdn_hex_encode(c->names[i].id, 32, hex);
        end = stpcpy(stpcpy(end, c->names[i].is_operator ? OPERATOR : ""), hex);
        *end++ = ',';
    }
    if (c->recommended) end = mempcpy(end, CONSENT_RECOMMENDED ",", sizeof CONSENT_RECOMMENDED);
    if (c->accepted) end = mempcpy(end, CONSENT_ACCEPTED ",", sizeof CONSENT_ACCEPTED);
    if (end == text) end = stpcpy(end, "nobody,"); /* an empty text would be the default */
    assert(end <= text + CONSENT_TEXT_CAP);
    end[-1] = 0;
}

/* ---- --on ---- */

struct search {
    const char *digits;
    size_t len;
    bool is_found, is_ambiguous;
    struct consent_name name;
};

/* A key that is both a node and an operator stands for the node, which is the narrower choice. */
static void consider(struct search *s, const uint8_t id[32], bool is_operator)
{
    char hex[HEX_LEN + 1];
    dsdn_hex_encode(id, 32, hex);
    if (strncasecmp(hex, s->digits, s->len) != 0) return;
    s->is_ambiguous |= s->is_found && !dsdn_equal32(s->name.id, id);
    s->name.is_operator = is_operator && (!s->is_found || s->name.is_operator);
    memcpy(s->name.id, id, 32);
    s->is_found = true;
}

/* Nodes and operators are searched together, because anybody can make a key with another's first digits. */
static int find_name(const struct dsdn *a, const char *word, struct consent_name *name,
                     struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&a->follower);
    const bool is_address = strncasecmp(word, "dsdn1", strlen("dsdn1")) == 0;
    struct search s = {.digits = word, .len = strlen(word)};
    char hex[HEX_LEN + 1];
    uint8_t key[32];
    if (is_address) {
        const int rc = address_parse("the operator of --on", word, key, error);
        if (rc) return rc;
        dsdn_hex_encode(key, 32, hex);
        s = (struct search){.digits = hex, .len = HEX_LEN};
    }
    dsdn_typed_value(&s.digits, &s.len);
    if (s.len < DIGITS_MIN || s.len > HEX_LEN || strspn(s.digits, "0123456789abcdefABCDEF") < s.len)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--on takes `recommended`, `accepted`, `any`, the address of an operator, or at "
                         "least %d hex digits of a node or an operator, as `dsdn market workers` lists them",
                         DIGITS_MIN);
    const struct dsdn_table *nodes = dsdn_table_whole(state, dsdn_TABLE_node);
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        if (!dsdn_table_live(nodes, row)) continue;
        if (!is_address) consider(&s, dsdn_node_at(state, row)->id, false);
        consider(&s, dsdn_node_at(state, row)->operator, true);
    }
    if (s.is_ambiguous)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "several nodes or operators begin with %.*s; give more digits, which --json shows",
                         (int)s.len, s.digits);
    *name = s.name;
    if (s.is_found) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no node or operator of a node has an ID that begins with %.*s",
                     (int)s.len, s.digits);
}

static int resolve(const struct dsdn *a, const char *const *words, size_t cnt, struct consent *c,
                   struct dsdn_error *error)
{
    *c = (struct consent){};
    for (size_t i = 0; i < cnt; i++) {
        struct consent_name name = {};
        if (read_word(words[i], strlen(words[i]), c)) continue;
        const int rc = find_name(a, words[i], &name, error);
        if (rc) return rc;
        if (!client_consent_add(c, name.id, name.is_operator))
            return dsdn_fail(error, DSDN_E_USAGE, "--on takes at most %u nodes and operators", c->cnt);
    }
    if (!c->any || cnt == 1) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--on any cannot be combined with another --on");
}

int client_consent_choose(const struct dsdn *a, const char *const *words, size_t cnt, struct consent *c,
                          struct dsdn_error *error)
{
    const int rc = cnt ? resolve(a, words, cnt, c, error) : DSDN_OK;
    if (!rc) client_consent_add_answers(a, c);
    return rc;
}

/* ---- the home's answers ---- */

static int answer_path(const struct dsdn *a, const uint8_t *id, char path[AGENT_PATH_LEN],
                       struct dsdn_error *error)
{
    char hex[HEX_LEN + 1], network[2 * NETWORK_BYTES + 1];
    char name[sizeof FOLDER + sizeof hex + sizeof network];
    dsdn_hex_encode(id, 32, hex);
    dsdn_hex_encode(a->follower.genesis.hash, NETWORK_BYTES, network);
    (void)snprintf(name, sizeof name, FOLDER "/%s.%s", hex, network);
    return client_path(a->options.home, name, path, error);
}

static bool has_answer(const struct dsdn *a, const uint8_t *id)
{
    char path[AGENT_PATH_LEN];
    return !answer_path(a, id, path, nullptr) && access(path, F_OK) == 0;
}

void client_consent_question(const struct dsdn *a, const uint8_t node[32], const char *subject,
                             char question[CONSENT_QUESTION_CAP])
{
    const uint8_t *key = client_consent_operator_of(a, node);
    char address[ADDRESS_TEXT_LEN], digits[DIGITS_SHOWN + 1];
    assert(key);
    dsdn_hex_encode(node, DIGITS_SHOWN / 2, digits);
    (void)snprintf(question, CONSENT_QUESTION_CAP,
                   TR(a, "The network does not recommend the operator %s of node %s, who could read the "
                         "code, the secrets and the data of %s.  Accept that operator, also for later "
                         "services and private runs?"),
                   address_text(key, address), digits, subject);
}

int client_consent_record(const struct dsdn *a, const uint8_t node[32], struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    const uint8_t *key = client_consent_operator_of(a, node);
    assert(key);
    int rc = client_path(a->options.home, FOLDER, path, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    if (!rc) rc = answer_path(a, key, path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, "", 0, error);
    if (!rc) agent_info(a, TR(a, "to be asked again, delete %s"), path);
    return rc;
}

void client_consent_add_answers(const struct dsdn *a, struct consent *c)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char folder[AGENT_PATH_LEN];
    if (!c->accepted || client_path(a->options.home, FOLDER, folder, nullptr) || access(folder, F_OK) != 0)
        return;
    const struct dsdn_table *nodes = dsdn_table_whole(s, dsdn_TABLE_node);
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        if (!dsdn_table_live(nodes, row)) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (has_answer(a, n->operator))
            (void)client_consent_add(c, n->operator, true);
        else if (has_answer(a, n->id))
            (void)client_consent_add(c, n->id, false);
    }
}
