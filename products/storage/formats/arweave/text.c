#include "products/storage/formats/arweave/text.h"

#include "log/hash.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

#define BASE64URL      sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define WINSTON_PER_AR UINT64_C(1000000000000)
enum { DECIMALS = 12 };

json_t *arweave_encode(struct dsdn_view bytes)
{
    size_t cap = sodium_base64_encoded_len(bytes.len, BASE64URL);
    char *text = malloc(cap);
    json_t *string =
        text ? json_string_nocheck(sodium_bin2base64(text, cap, bytes.bytes, bytes.len, BASE64URL)) : NULL;
    free(text);
    return string;
}

bool arweave_decode(struct dsdn_view text, uint8_t *bytes, size_t cap, size_t *len)
{
    *len = 0;
    return !text.len ||
           sodium_base642bin(bytes, cap, (const char *)text.bytes, text.len, NULL, len, NULL, BASE64URL) == 0;
}

bool arweave_is_id(const char *text)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    return text && strspn(text, alphabet) == ARWEAVE_ID_CAP - 1 && !text[ARWEAVE_ID_CAP - 1];
}

void arweave_id_of(struct dsdn_view bytes, char id[ARWEAVE_ID_CAP])
{
    uint8_t hash[32];
    dsdn_sha256(bytes.bytes, bytes.len, hash);
    sodium_bin2base64(id, ARWEAVE_ID_CAP, hash, sizeof hash, BASE64URL);
}

bool arweave_parse_winston(struct dsdn_view digits, arweave_winston *amount)
{
    *amount = 0;
    if (!digits.len || digits.len > ARWEAVE_DIGITS_MAX) return false;
    for (size_t i = 0; i < digits.len; i++) {
        if (digits.bytes[i] < '0' || digits.bytes[i] > '9') return false;
        *amount = *amount * 10 + (unsigned)(digits.bytes[i] - '0');
    }
    return true;
}

bool arweave_parse_ar(const char *text, arweave_winston *amount)
{
    uint8_t digits[ARWEAVE_DIGITS_MAX];
    size_t whole_len = strcspn(text, ".");
    struct dsdn_view fraction = arweave_view(text[whole_len] ? text + whole_len + 1 : "");
    if (!(whole_len + fraction.len) || whole_len + DECIMALS > sizeof digits || fraction.len > DECIMALS)
        return false;
    memset(digits, '0', sizeof digits);
    memcpy(digits, text, whole_len);
    memcpy(digits + whole_len, fraction.bytes, fraction.len);
    return arweave_parse_winston((struct dsdn_view){digits, whole_len + DECIMALS}, amount);
}

bool arweave_parse_size(const json_t *value, uint64_t *size)
{
    *size = (uint64_t)json_integer_value(value);
    return (json_is_integer(value) || dsdn_json_decimal(value, false, size)) && *size <= INT64_MAX;
}

const char *arweave_format_winston(arweave_winston amount, char out[ARWEAVE_AMOUNT_CAP])
{
    size_t len = 1;
    for (arweave_winston rest = amount; rest >= 10; rest /= 10) len++;
    for (out[len] = 0; len--; amount /= 10) out[len] = (char)('0' + (int)(amount % 10));
    return out;
}

const char *arweave_format_ar(arweave_winston amount, char out[ARWEAVE_AMOUNT_CAP])
{
    size_t len = strlen(arweave_format_winston(amount / WINSTON_PER_AR, out));
    uint64_t fraction = (uint64_t)(amount % WINSTON_PER_AR);
    if (!fraction) return out;
    (void)snprintf(out + len, ARWEAVE_AMOUNT_CAP - len, ".%012" PRIu64, fraction);
    for (len += DECIMALS; out[len] == '0'; len--) out[len] = 0;
    return out;
}
