/* fields.h: reads the members of JSON objects.  The first failure is recorded and names its member; later
 * calls return zeros. */
#ifndef PHANTOM_WALLET_FIELDS_H
#define PHANTOM_WALLET_FIELDS_H

#include "log/json_value.h"
#include "products/phantom/wallet/draft.h"

struct phantom_fields {
    const char *what; /* starts every message: "invalid draft" */
    struct dsdn_error *error;
    int rc;
};

void phantom_field_fail(struct phantom_fields *f, const char *name, const char *problem);

/* phantom_fields_only requires an object whose members are all among `names`, which are separated by spaces. */
void phantom_fields_only(struct phantom_fields *f, const json_t *object, const char *name, const char *names);

void phantom_field_hex(struct phantom_fields *f, const json_t *object, const char *name, uint8_t *out, size_t len);
uint32_t phantom_field_number(struct phantom_fields *f, const json_t *object, const char *name, uint32_t max);
uint64_t phantom_field_decimal(struct phantom_fields *f, const json_t *object, const char *name, uint64_t max);
const char *phantom_field_string(struct phantom_fields *f, const json_t *object, const char *name);

/* phantom_field_list returns an array of at most `max` entries; a missing one is NULL, which has none. */
const json_t *phantom_field_list(struct phantom_fields *f, const json_t *object, const char *name, size_t max);

/* phantom_field_datum reads the optional member "datum". */
void phantom_field_datum(struct phantom_fields *f, const json_t *object, struct phantom_datum *datum);

/* A coin has the members of a row of table `output`, except mature_at. */
void phantom_field_coin(struct phantom_fields *f, const json_t *object, struct phantom_coin *coin);
void phantom_coin_members(const struct phantom_coin *coin, struct dsdn_text *text);

#endif
