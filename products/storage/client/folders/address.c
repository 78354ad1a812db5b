#include "products/storage/client/folders/address.h"

enum { NAME_MIN = 3 };

bool folder_is_address(const char *text)
{
    return strncmp(text, FOLDER_SCHEME, strlen(FOLDER_SCHEME)) == 0;
}

static bool take_hash(const char **p, uint8_t hash[32])
{
    if (strcspn(*p, "/") != 64 || !dsdn_hex_decode(*p, 32, hash)) return false;
    *p += 64 + ((*p)[64] == '/');
    return true;
}

int folder_address_parse(const char *text, struct folder_address *a, struct dsdn_error *error)
{
    *a = (struct folder_address){.key = ""};
    if (!folder_is_address(text)) return dsdn_fail(error, DSDN_E_USAGE, "\"%.200s\" is not an address such as dsdn://BUCKET/KEY", text);
    const char *p = text + strlen(FOLDER_SCHEME);
    size_t len = strcspn(p, "/");
    if (len > BUCKET_NAME_MAX) {
        if (!take_hash(&p, a->id.owner) || !take_hash(&p, a->id.head))
            return dsdn_fail(error, DSDN_E_USAGE, "a link is dsdn://OWNER/HEAD, with 64 hex digits each; a bucket's name has at most %d characters",
                             BUCKET_NAME_MAX);
    } else {
        memcpy(a->name, p, len);
        int rc = bucket_name_check(a->name, error);
        if (rc) return rc;
        p += len + (p[len] == '/');
    }
    a->key = p;
    return *p ? bucket_key_check(bucket_key_of(p), error) : DSDN_OK;
}

int folder_bucket_name(const char *folder, char name[BUCKET_NAME_MAX + 1], struct dsdn_error *error)
{
    size_t len = 0;
    if (!bucket_name_check(folder, NULL)) {
        memcpy(name, folder, strlen(folder) + 1);
        return DSDN_OK;
    }
    for (const char *p = folder; *p && len < BUCKET_NAME_MAX; p++) {
        if (*p >= 'A' && *p <= 'Z')
            name[len++] = (char)(*p - 'A' + 'a');
        else if ((*p >= 'a' && *p <= 'z') || (*p >= '0' && *p <= '9'))
            name[len++] = *p;
        else if (len && name[len - 1] != '-')
            name[len++] = '-';
    }
    if (len && name[len - 1] == '-') len--;
    name[len] = 0;
    if (len && len < NAME_MIN) memcpy(name + len, "-files", sizeof "-files");
    if (!bucket_name_check(name, NULL)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "no bucket name can be made from \"%.200s\"; choose one with --name", folder);
}
