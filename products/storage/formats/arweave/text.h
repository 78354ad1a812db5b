/* text.h: how Arweave writes bytes, IDs and amounts. */
#ifndef DSDN_STORAGE_FORMATS_ARWEAVE_TEXT_H
#define DSDN_STORAGE_FORMATS_ARWEAVE_TEXT_H

#include "log/json_value.h"
#include "log/source.h"

enum {
    ARWEAVE_ID_CAP = 44,     /* an ID or an address: 32 bytes in base64url */
    ARWEAVE_DIGITS_MAX = 30, /* of an amount in a transaction */
    ARWEAVE_AMOUNT_CAP = 48,
};

/* 10^12 winston are one AR, so the supply does not fit in 64 bits. */
__extension__ typedef unsigned __int128 arweave_winston;

/* NULL is the empty text. */
static inline struct dsdn_view arweave_view(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)(text ? text : ""), text ? strlen(text) : 0};
}

/* The text of a member; empty if it is missing or not a string. */
static inline struct dsdn_view arweave_member(const json_t *object, const char *name)
{
    return arweave_view(json_string_value(json_object_get(object, name)));
}

/* Base64url without padding.  arweave_encode returns a new JSON string, or NULL without memory. */
json_t *arweave_encode(struct dsdn_view bytes);
bool arweave_decode(struct dsdn_view text, uint8_t *bytes, size_t cap, size_t *len);

bool arweave_is_id(const char *text);
/* The ID that belongs to a signature, or the address of a public key. */
void arweave_id_of(struct dsdn_view bytes, char id[ARWEAVE_ID_CAP]);

bool arweave_parse_winston(struct dsdn_view digits, arweave_winston *amount);
/* Reads a decimal number of AR, such as 0.25. */
bool arweave_parse_ar(const char *text, arweave_winston *amount);
/* Reads a JSON string or number below 2^63. */
bool arweave_parse_size(const json_t *value, uint64_t *size);
const char *arweave_format_winston(arweave_winston amount, char out[ARWEAVE_AMOUNT_CAP]);
const char *arweave_format_ar(arweave_winston amount, char out[ARWEAVE_AMOUNT_CAP]);

static inline int arweave_no_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for Arweave data");
    return DSDN_E_NO_MEMORY;
}

#endif
