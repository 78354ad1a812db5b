#include "views/words/operators.h"

#include "log/sign.h"
#include "log/typed.h"
#include "roles/governance/queries.h"
#include "roles/registry/queries.h"
#include "views/address.h"

#include <sodium.h>
#include <stdio.h>

#define PREFIX "op:"

enum { PREFIX_LEN = sizeof PREFIX - 1, BASE64_LEN = 43 };

static bool read_base64(const char *text, size_t len, uint8_t key[32])
{
    size_t got = 0;
    if (len == BASE64_LEN + 1 && text[BASE64_LEN] == '=') len--;
    if (len != BASE64_LEN) return false;
    bool is_standard = memchr(text, '+', len) || memchr(text, '/', len);
    int variant =
        is_standard ? sodium_base64_VARIANT_ORIGINAL_NO_PADDING : sodium_base64_VARIANT_URLSAFE_NO_PADDING;
    return sodium_base642bin(key, 32, text, len, NULL, &got, NULL, variant) == 0 && got == 32;
}

int operator_parse(const char *what, const char *text, uint8_t key[32], struct dsdn_error *error)
{
    if (strncmp(text, PREFIX, PREFIX_LEN) == 0) text += PREFIX_LEN;
    const char *value = text;
    size_t len = strlen(text);
    dsdn_typed_value(&value, &len);
    int rc = read_base64(value, len, key) ? DSDN_OK : address_parse(what, text, key, error);
    if (rc || dsdn_key_valid(key)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%s is not a public key; it may have a typing error, or be a secret key or a hash",
                     what);
}

bool operator_of_parameter(const void *name, size_t len, uint8_t key[32])
{
    return len == PREFIX_LEN + BASE64_LEN && dsdn_parameter_rule(name, len) &&
           !dsdn_parameter_find(name, len) && read_base64((const char *)name + PREFIX_LEN, BASE64_LEN, key);
}

uint64_t operator_changes_at(const struct dsdn_state *s, const uint8_t key[32])
{
    char name[DSDN_OPERATOR_NAME];
    struct dsdn_walk w;
    uint64_t height = 0;
    dsdn_operator_parameter(key, name);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (p->name_len == sizeof name - 1 && memcmp(p->name, name, p->name_len) == 0)
            height = dsdn_load64_be(p->effective);
    }
    return height;
}

const char *operator_remedy(const struct dsdn_state *s, const uint8_t key[32], char out[OPERATOR_REMEDY_LEN])
{
    char address[ADDRESS_TEXT_LEN];
    uint64_t height = operator_changes_at(s, key);
    bool by_founders = dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP;
    if (height)
        (void)snprintf(out, OPERATOR_REMEDY_LEN,
                       "its admission is decided, and takes effect at height %llu; the log is at %llu",
                       (unsigned long long)height, (unsigned long long)dsdn_height_latest(s));
    else
        (void)snprintf(out, OPERATOR_REMEDY_LEN, "ask %s to run `dsdn-validator %s admit %s`",
                       by_founders ? "the founders" : "a validator", by_founders ? "decide" : "propose",
                       address_text(key, address));
    return out;
}

int operator_check_listed(const struct dsdn_state *s, const uint8_t key[32], struct dsdn_error *error)
{
    char remedy[OPERATOR_REMEDY_LEN];
    if (!dsdn_gate_operator(s, key)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_AUTHORITY,
        "OPERATOR_NOT_ALLOWED: this network admits only operators whom its founders have listed, and your key is not one; %s",
        operator_remedy(s, key, remedy));
}
