#include "products/phantom/wallet/address.h"

#include "log/typed.h"
#include "products/phantom/crypto/curve.h"
#include "products/phantom/wallet/bech32m.h"

#define PLAIN_LEN  34
#define SILENT_LEN 67
#define SHARD_MAX  63

/* Returns what is wrong with the decoded address, or NULL. */
static const char *unpack(struct phantom_address *address, const struct phantom_bech32m *code)
{
    if (strcmp(code->prefix, "pc") != 0) return "it does not start with pc1";
    if (code->group_cnt == 0 || code->groups[0] > 1) return "this release knows only versions 0 and 1";
    uint8_t bytes[SILENT_LEN];
    *address = (struct phantom_address){.silent = code->groups[0] == 1};
    if (phantom_bech32m_bytes(code, 1, bytes, sizeof bytes) != (address->silent ? SILENT_LEN : PLAIN_LEN))
        return "its length does not match its version";
    address->shard = bytes[0];
    if (address->shard > SHARD_MAX) return "its shard is above 63";

    bool on_curve;
    if (address->silent) {
        memcpy(address->scan_key, bytes + 1, 33);
        memcpy(address->spend_key, bytes + 34, 33);
        on_curve = phantom_point_valid(address->scan_key) && phantom_point_valid(address->spend_key);
    } else {
        address->kind = bytes[1];
        memcpy(address->lock, bytes + 2, 32);
        if (address->kind > 1) return "its kind of lock is unknown";
        bytes[1] = 2;
        on_curve = address->kind == 1 || phantom_point_valid(bytes + 1);
    }
    return on_curve ? NULL : "its key is not on the curve";
}

int phantom_address_parse(struct phantom_address *address, const char *text, struct dsdn_error *error)
{
    size_t len = strlen(text);
    dsdn_typed_value(&text, &len);
    struct phantom_bech32m code;
    struct dsdn_error cause;
    const char *problem =
        phantom_bech32m_decode(&code, text, len, PHANTOM_ADDRESS_CAP - 1, &cause)
            ? cause.message
            : unpack(address, &code);
    return problem ? dsdn_fail(error, DSDN_E_USAGE, "invalid Phantom address: %s", problem) : 0;
}

void phantom_address_format(const struct phantom_address *address, char text[PHANTOM_ADDRESS_CAP])
{
    uint8_t bytes[SILENT_LEN] = {address->shard, address->kind};
    if (address->silent) {
        memcpy(bytes + 1, address->scan_key, 33);
        memcpy(bytes + 34, address->spend_key, 33);
    } else {
        memcpy(bytes + 2, address->lock, 32);
    }
    phantom_bech32m_encode(text, "pc", address->silent, bytes, address->silent ? SILENT_LEN : PLAIN_LEN);
}
