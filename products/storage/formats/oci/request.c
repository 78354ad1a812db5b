/* request.c: see request.h. */
#include "products/storage/formats/oci/request.h"

#include <sodium.h>
#include <stdlib.h>
#include <strings.h>

#define DIGITS "0123456789"
#define LOWER  DIGITS "abcdefghijklmnopqrstuvwxyz"

bool oci_name_valid(const char *name)
{
    if (strlen(name) > OCI_NAME_MAX) return false;
    for (;;) {
        size_t word = strspn(name, LOWER);
        name += word;
        if (!word || !*name) return word;
        if (*name == '-')
            name += strspn(name, "-");
        else if (*name == '_')
            name += 1 + (name[1] == '_');
        else if (*name == '.' || *name == '/')
            name++;
        else
            return false;
    }
}

bool oci_tag_valid(const char *tag)
{
    size_t len = strspn(tag, LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ_.-");
    return len && len <= OCI_TAG_MAX && !tag[len] && *tag != '.' && *tag != '-';
}

/* A name may have components such as "blobs", so a path is read from its end. */
void oci_path_parse(const char *path, struct oci_path *out)
{
    static const struct {
        const char *middle, *last; /* last NULL: any that is not empty */
        enum oci_resource resource;
    } forms[] = {{"/tags/", "list", OCI_TAGS},          {"/blobs/uploads/", "", OCI_UPLOADS}, {"/blobs/", "uploads", OCI_UPLOADS},
                 {"/blobs/uploads/", NULL, OCI_UPLOAD}, {"/blobs/", NULL, OCI_BLOB},          {"/manifests/", NULL, OCI_MANIFEST},
                 {"/referrers/", NULL, OCI_REFERRERS}};
    *out = (struct oci_path){.reference = ""};
    if (!strcmp(path, "/v2") || !strcmp(path, "/v2/")) out->resource = OCI_PING;
    if (!strcmp(path, "/v2/_catalog")) out->resource = OCI_CATALOG;
    if (out->resource || strncmp(path, "/v2/", 4) != 0) return;
    const char *name = path + 4, *last = strrchr(path, '/') + 1;
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        size_t middle = strlen(forms[i].middle), len = (size_t)(last - name);
        if (len < middle || memcmp(last - middle, forms[i].middle, middle) != 0) continue;
        if (forms[i].last ? strcmp(last, forms[i].last) != 0 : !*last) continue;
        out->resource = forms[i].resource;
        out->reference = last;
        if (len - middle <= OCI_NAME_MAX) memcpy(out->name, name, len - middle);
        if (!oci_name_valid(out->name)) *out->name = 0;
        return;
    }
}

static bool read_offset(const char **text, char end, uint64_t *number)
{
    size_t len = strspn(*text, DIGITS);
    if (!len || len > 18 || (*text)[len] != end) return false;
    *number = strtoull(*text, NULL, 10);
    *text += len + 1;
    return true;
}

bool oci_range_parse(const char *text, uint64_t *from, uint64_t *len)
{
    uint64_t last;
    if (!read_offset(&text, '-', from) || !read_offset(&text, 0, &last) || last < *from) return false;
    *len = last - *from + 1;
    return true;
}

static bool check_password(const struct s3_keys *keys, const char *id, char *password, uint64_t now_seconds, struct s3_key *key)
{
    struct s3_failure failure;
    char *token = s3_keys_find(keys, id) ? NULL : strchr(password, ':');
    if (token) *token++ = 0;
    bool valid = !s3_keys_resolve(keys, id, token, now_seconds, key, &failure) && strlen(password) == strlen(key->secret) &&
                 !sodium_memcmp(password, key->secret, strlen(password));
    sodium_memzero(key->secret, sizeof key->secret);
    if (!valid) memset(key, 0, sizeof *key);
    return valid;
}

bool oci_authenticate(const char *header, const struct s3_keys *keys, uint64_t now_seconds, struct s3_key *key)
{
    char text[S3_ID_CAP + S3_SECRET_CAP + S3_TOKEN_CAP] = "", *colon;
    size_t len;
    bool valid = false;
    memset(key, 0, sizeof *key);
    if (!header || strncasecmp(header, "Basic ", 6) != 0) return false;
    if (!sodium_base642bin((uint8_t *)text, sizeof text - 1, header + 6, strlen(header + 6), " ", &len, NULL, sodium_base64_VARIANT_ORIGINAL) &&
        strlen(text) == len && (colon = strchr(text, ':'))) {
        *colon = 0;
        valid = check_password(keys, text, colon + 1, now_seconds, key);
    }
    sodium_memzero(text, sizeof text);
    return valid;
}
