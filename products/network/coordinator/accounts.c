/* accounts.c: collects balances and stakes, and reads them from the command line. */
#include "products/network/coordinator/accounts.h"

#include "log/array.h"
#include "log/typed.h"
#include "views/tokens.h"

#include <stdlib.h>

enum { BALANCES_MAX = 65536, VALIDATORS_MAX = 1024 }; /* the limits of GenesisDeclared */

void accounts_free(struct accounts *a)
{
    free(a->balances);
    free(a->validators);
    *a = (struct accounts){.balances = NULL};
}

int accounts_put_balance(struct accounts *a, const struct genesis_account *balance, struct dsdn_error *error)
{
    if (a->balance_cnt == BALANCES_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a genesis has at most %d balances", BALANCES_MAX);
    if (!ARRAY_ADD(a->balances, a->balance_cnt, a->balance_cap, *balance)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    return DSDN_OK;
}

int accounts_put_validator(struct accounts *a, const struct genesis_validator *validator, struct dsdn_error *error)
{
    if (a->validator_cnt == VALIDATORS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a genesis has at most %d validators", VALIDATORS_MAX);
    if (!ARRAY_ADD(a->validators, a->validator_cnt, a->validator_cap, *validator))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    return DSDN_OK;
}

enum { WORD_CAP = 48 };

/* Copies the text up to the next comma, and moves *text there.  A word that is too long becomes empty. */
static void next_word(const char **text, char word[WORD_CAP])
{
    size_t len = strcspn(*text, ","), kept = len < WORD_CAP ? len : 0;
    memcpy(word, *text, kept);
    word[kept] = 0;
    *text += len;
}

static bool read_seconds(const char *text, uint64_t *seconds)
{
    size_t len = strspn(text, "0123456789");
    if (!len || len > 12 || text[len]) return false;
    *seconds = strtoull(text, NULL, 10);
    return true;
}

static bool read_pool(const char *text, char pool[ACCOUNTS_POOL_MAX + 1])
{
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz");
    if (!len || len > ACCOUNTS_POOL_MAX || text[len]) return false;
    memcpy(pool, text, len + 1);
    return true;
}

bool accounts_read_balance(const char *text, struct genesis_account *b)
{
    char word[WORD_CAP];
    next_word(&text, word);
    b->units = ACCOUNTS_REST;
    bool valid = strcmp(word, "rest") == 0 || (cli_tokens(word, &b->units) && b->units != ACCOUNTS_REST);
    while (valid && *text++) {
        next_word(&text, word);
        valid = strncmp(word, "pool=", 5) == 0    ? read_pool(word + 5, b->pool)
                : strncmp(word, "vest=", 5) == 0  ? read_seconds(word + 5, &b->vest_s)
                : strncmp(word, "cliff=", 6) == 0 ? read_seconds(word + 6, &b->cliff_s)
                                                  : false;
    }
    return valid;
}

bool accounts_read_name(const char *text, struct genesis_validator *v)
{
    size_t len = strlen(text);
    if (len > ACCOUNTS_NAME_MAX) return false;
    memcpy(v->name, text, len + 1);
    return dsdn_shown(v->name, len) == len && memcmp(v->name, text, len) == 0;
}

/* Reads the key at the start of *text, and moves *text to the separator after it. */
static bool read_key(const char **text, uint8_t key[32])
{
    size_t len = strcspn(*text, "=,");
    *text += len;
    return dsdn_typed_hex("a key", *text - len, len, key, 32, NULL) == DSDN_OK;
}

bool accounts_add(struct accounts *a, const char *text)
{
    struct genesis_account b = {.source = "--account"};
    return read_key(&text, b.key) && *text == '=' && accounts_read_balance(text + 1, &b) && !accounts_put_balance(a, &b, NULL);
}

bool accounts_add_faucet(struct accounts *a, const char *text)
{
    struct genesis_account b = {.units = ACCOUNTS_REST, .source = "--faucet"};
    return read_key(&text, b.key) && (!*text || (*text == '=' && accounts_read_balance(text + 1, &b))) &&
           !accounts_put_balance(a, &b, NULL);
}

bool accounts_add_validator(struct accounts *a, const char *text)
{
    struct genesis_validator v = {.source = "--staked"};
    char word[WORD_CAP];
    if (!read_key(&text, v.key)) return false;
    if (*text == '=') {
        text++;
        next_word(&text, word);
        if (!cli_tokens(word, &v.units)) return false;
    }
    return (!*text || accounts_read_name(text + 1, &v)) && !accounts_put_validator(a, &v, NULL);
}
