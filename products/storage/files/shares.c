#include "products/storage/files/shares.h"

#include "log/hash.h"
#include "log/lines.h"

#include <sodium.h>
#include <stdio.h>

enum { VERSION = 1, SET = 4, PIECE = 20, CHECK = 52, SUM = 68 };
static const char prefix[] = "dsdn-share-";
_Static_assert(DSDN_SHARE_LEN == SUM + 4 && DSDN_SHARE_TEXT == sizeof prefix - 1 + 2 * DSDN_SHARE_LEN,
               "layout");

/* Product in GF(2^8), in a time that does not depend on the factors: no tables, no branches. */
static uint8_t times(uint8_t a, uint8_t b)
{
    uint8_t product = 0;
    for (int i = 0; i < 8; i++) {
        product ^= (uint8_t)(a & -(b >> i & 1));
        a = (uint8_t)(a << 1 ^ (0x1b & -(a >> 7)));
    }
    return product;
}

static uint8_t inverse(uint8_t a) /* a^254 */
{
    uint8_t power = a, result = 1;
    for (int i = 1; i < 8; i++) {
        power = times(power, power);
        result = times(result, power);
    }
    return result;
}

/* Tells whether the pieces gave back what was cut.  Of 32 random bytes a hash gives nothing away. */
static void check_of(const uint8_t set[16], const uint8_t secret[32], uint8_t out[16])
{
    static const char tag[] = "DSDN-share-v1";
    crypto_generichash_state s;
    crypto_generichash_init(&s, NULL, 0, 16);
    crypto_generichash_update(&s, (const uint8_t *)tag, sizeof tag - 1);
    crypto_generichash_update(&s, set, 16);
    crypto_generichash_update(&s, secret, 32);
    crypto_generichash_final(&s, out, 16);
    sodium_memzero(&s, sizeof s);
}

int dsdn_shares_make(const uint8_t secret[32], uint32_t needed, uint32_t cnt, uint8_t *out,
                     struct dsdn_error *error)
{
    if (needed < 2 || needed > cnt || cnt > 255)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a key is split into 2 to 255 shares, of which at least 2 are needed; not %u of %u", needed,
                         cnt);
    uint8_t set[16], above[254][32]; /* coefficients 1 .. needed - 1 of each byte's polynomial */
    randombytes_buf(set, sizeof set);
    randombytes_buf(above, (size_t)(needed - 1) * 32);
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t *share = out + (size_t)i * DSDN_SHARE_LEN, *piece = share + PIECE, x = (uint8_t)(i + 1);
        memcpy(share, (uint8_t[4]){VERSION, (uint8_t)needed, (uint8_t)cnt, x}, 4);
        memcpy(share + SET, set, 16);
        memset(piece, 0, 32);
        for (uint32_t k = needed - 1; k > 0; k--) /* Horner */
            for (int b = 0; b < 32; b++) piece[b] = times(piece[b] ^ above[k - 1][b], x);
        for (int b = 0; b < 32; b++) piece[b] ^= secret[b];
        check_of(set, secret, share + CHECK);
        dsdn_store32(share + SUM, dsdn_crc32c(0, share, SUM));
    }
    sodium_memzero(above, sizeof above);
    return DSDN_OK;
}

static int share_check(const uint8_t *share, const char *which, struct dsdn_error *error)
{
    if (dsdn_load32(share + SUM) != dsdn_crc32c(0, share, SUM))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "%s contains a mistake: compare it with its original",
                         which);
    if (share[0] != VERSION || share[1] < 2 || share[1] > share[2] || !share[3] || share[3] > share[2])
        return dsdn_fail(error, DSDN_E_MALFORMED, "%s is not a share in a format that this program knows", which);
    return DSDN_OK;
}

int dsdn_shares_join(const uint8_t *shares, uint32_t cnt, uint8_t secret[32], struct dsdn_error *error)
{
    const uint8_t *use[255];
    uint32_t found = 0;
    memset(secret, 0, 32);
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t *share = shares + (size_t)i * DSDN_SHARE_LEN;
        char which[32];
        snprintf(which, sizeof which, "share %u", i + 1);
        int rc = share_check(share, which, error);
        if (rc) return rc;
        if (memcmp(share + SET, shares + SET, 16) != 0 || memcmp(share + 1, shares + 1, 2) != 0 ||
            memcmp(share + CHECK, shares + CHECK, 16) != 0)
            return dsdn_fail(error, DSDN_E_USAGE,
                             "%s does not belong to the same key, or the same split, as share 1", which);
        uint32_t same = 0;
        while (same < found && use[same][3] != share[3]) same++;
        if (same == found && found < shares[1]) use[found++] = share;
    }
    if (!found) return dsdn_fail(error, DSDN_E_INCOMPLETE, "no share was given");
    if (found < shares[1])
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%u different shares are needed, not %u: give %u more", shares[1], found,
                         shares[1] - found);
    for (uint32_t i = 0; i < found; i++) { /* Lagrange at 0; minus is plus here */
        uint8_t weight = 1, x = use[i][3];
        for (uint32_t j = 0; j < found; j++)
            if (j != i) weight = times(weight, times(use[j][3], inverse(use[j][3] ^ x)));
        for (int b = 0; b < 32; b++) secret[b] ^= times(weight, use[i][PIECE + b]);
    }
    uint8_t check[16];
    check_of(shares + SET, secret, check);
    if (sodium_memcmp(check, shares + CHECK, 16) == 0) return DSDN_OK;
    sodium_memzero(secret, 32);
    return dsdn_fail(error, DSDN_E_PROOF,
                     "the shares do not reconstruct the original key: one of them was forged");
}

void dsdn_share_write(const uint8_t share[DSDN_SHARE_LEN], char out[DSDN_SHARE_TEXT + 1])
{
    memcpy(out, prefix, sizeof prefix - 1);
    dsdn_hex_encode(share, DSDN_SHARE_LEN, out + sizeof prefix - 1);
}

int dsdn_share_read(const char *text, size_t len, uint8_t share[DSDN_SHARE_LEN], struct dsdn_error *error)
{
    static const char joined_prefix[] = "dsdnshare";
    char code[sizeof joined_prefix + 2 * (size_t)DSDN_SHARE_LEN];
    bool valid = dsdn_lines_join_code(text, len, code, sizeof code) && strlen(code) == sizeof code - 1 &&
                 memcmp(code, joined_prefix, sizeof joined_prefix - 1) == 0 &&
                 dsdn_hex_decode(code + sizeof joined_prefix - 1, DSDN_SHARE_LEN, share);
    sodium_memzero(code, sizeof code);
    if (!valid)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a share is %s and %u hex digits", prefix,
                         2 * DSDN_SHARE_LEN);
    return share_check(share, "the share", error);
}
