/* Images of programs.  Input: choices u8, then an image.  choices: bit 0 make the sums of the headers right.
 * What is taken for an archive stays in its folder and in its bytes, and a manifest has one encoding. */
#include "tests/fuzz/fuzz.h"

#include "log/hash.h"
#include "products/compute/runtimes/qemu/file.h"
#include "products/compute/runtimes/vm.h"
#include "products/compute/runtimes/vm/image.h"
#include "products/compute/images/catalog.h"

enum { BLOCK = 512 };

/* The sum of each block that could be a header, so that a mutation gets past it. */
static void fix_sums(uint8_t *bytes, size_t len)
{
    for (; len >= BLOCK; bytes += BLOCK, len -= BLOCK) {
        unsigned sum = 0;
        char text[8];
        if (memcmp(bytes + 257, "ustar", 6) != 0) continue;
        memset(bytes + 148, ' ', 8);
        for (int i = 0; i < BLOCK; i++) sum += bytes[i];
        snprintf(text, sizeof text, "%06o", sum);
        memcpy(bytes + 148, text, 7);
    }
}

static void check_path(const char *path)
{
    size_t len = strlen(path);
    char framed[264];
    CHECK(len && len <= 256);
    snprintf(framed, sizeof framed, "/%s/", path);
    CHECK(!strstr(framed, "//") && !strstr(framed, "/./") && !strstr(framed, "/../"));
}

static void check_manifest_and_layer(struct dsdn_view bytes)
{
    struct dsdn_image_manifest manifest;
    uint8_t *again;
    size_t len;
    CHECK(dsdn_layer_check_head(bytes, bytes.len, NULL) || bytes.len % DSDN_LAYER_BLOCK == 0);
    if (dsdn_image_manifest_read(bytes, &manifest, NULL)) return;
    CHECK(dsdn_image_manifest_write(&manifest, &again, &len, NULL) == 0 && len == bytes.len && memcmp(again, bytes.bytes, len) == 0);
    free(again);
}

static void check_catalog(struct dsdn_view bytes)
{
    static struct dsdn_catalog catalog, again;
    struct dsdn_text text;
    if (dsdn_catalog_parse(bytes, &catalog, NULL)) return;
    dsdn_text_init(&text, DSDN_CATALOG_BYTES_MAX, 0);
    dsdn_text_open(&text, '{');
    dsdn_catalog_describe(&catalog, &text);
    dsdn_text_close(&text, '}');
    CHECK(dsdn_catalog_parse((struct dsdn_view){(const uint8_t *)text.bytes, text.len}, &again, NULL) == 0);
    CHECK(again.base_cnt == catalog.base_cnt && again.machine_cnt == catalog.machine_cnt);
    dsdn_text_free(&text);
}

/* Reads the same bytes as a machine, with a valid start and checksum. */
static void check_machine(const uint8_t *data, size_t size)
{
    struct dsdn_machine machine;
    if (size < 16 + 32) return;
    uint8_t *file = fuzz_copy(data, size);
    memcpy(file, "DSDNMACH", 9);
    dsdn_store32(file + 8, DSDN_MACHINE_VERSION);
    dsdn_store32(file + 12, DSDN_MACHINE_SMALL_MIB);
    dsdn_sha256(file, size - 32, file + size - 32);
    const struct dsdn_view *last = &machine.parts[DSDN_MACHINE_PARTS - 1];
    if (dsdn_machine_parse((struct dsdn_view){file, size}, &machine, NULL) == DSDN_OK)
        CHECK(last->bytes + last->len == file + size - 32);
    free(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_vm_entry entry;
    if (!size) return 0;
    check_machine(data, size);
    uint8_t *bytes = fuzz_copy(data + 1, size - 1);
    struct dsdn_view image = {bytes, size - 1};
    check_manifest_and_layer(image);
    check_catalog(image);
    if (data[0] & 1) fix_sums(bytes, size - 1);
    int rc = dsdn_vm_check(image, &error);
    CHECK(rc ? error.code == rc && error.message[0] : size > BLOCK);
    for (size_t at = 0, before = 0; !rc; before = at) {
        CHECK(dsdn_vm_next(image, &at, &entry, NULL) == 0); /* it was read before */
        if (entry.kind == DSDN_VM_LAST) break;
        CHECK(at > before && at <= image.len);
        check_path(entry.path);
        if (entry.kind == DSDN_VM_FILE)
            CHECK(entry.bytes.bytes >= bytes && entry.bytes.len <= image.len - (size_t)(entry.bytes.bytes - bytes));
    }
    free(bytes);
    return 0;
}
