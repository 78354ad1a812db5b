/* isal.c: loads ISA-L, the erasure coder, so that the host cannot replace its symbols.
 *
 * Node exports an unrelated function of OpenSSL that is named gf_mul.  If ISA-L were linked as usual, its calls of its own gf_mul would
 * go there.  So the library defines the functions that sinks/erasure/ and products/compute/client/images/ use, and forwards them. */
#include "sdks/c/private.h"

#include <dlfcn.h>
#include <isa-l/erasure_code.h>
#include <isa-l/igzip_lib.h>

#define FUNCTIONS(X) X(gf_mul) X(gf_inv) X(gf_invert_matrix) X(ec_init_tables) X(ec_encode_data) X(ec_encode_data_update) X(isal_inflate_init) X(isal_inflate)

static struct {
#define X(name) __typeof__(name) *name;
    FUNCTIONS(X)
#undef X
} real;
static bool loaded;

/* RTLD_DEEPBIND is used only where it is needed, because a host with AddressSanitizer forbids it. */
static void load(void)
{
    void *library = dlopen("libisal.so.2", RTLD_NOW | (dlsym(RTLD_DEFAULT, "gf_mul") ? RTLD_DEEPBIND : 0));
    loaded = library != NULL;
#define X(name) loaded = loaded && (*(void **)&real.name = dlsym(library, #name));
    FUNCTIONS(X)
#undef X
}

int sdk_load_isal(struct dsdn_error *error)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load);
    return loaded ? DSDN_OK : dsdn_fail(error, DSDN_E_NOT_FOUND, "libisal.so.2 cannot be loaded; install ISA-L (Debian: libisal2)");
}

unsigned char gf_mul(unsigned char a, unsigned char b)
{
    return real.gf_mul(a, b);
}

unsigned char gf_inv(unsigned char a)
{
    return real.gf_inv(a);
}

int gf_invert_matrix(unsigned char *in, unsigned char *out, const int n)
{
    return real.gf_invert_matrix(in, out, n);
}

void ec_init_tables(int k, int rows, unsigned char *a, unsigned char *tables)
{
    real.ec_init_tables(k, rows, a, tables);
}

void ec_encode_data(int len, int k, int rows, unsigned char *tables, unsigned char **data, unsigned char **coding)
{
    real.ec_encode_data(len, k, rows, tables, data, coding);
}

void ec_encode_data_update(int len, int k, int rows, int index, unsigned char *tables, unsigned char *data, unsigned char **coding)
{
    real.ec_encode_data_update(len, k, rows, index, tables, data, coding);
}

void isal_inflate_init(struct inflate_state *state)
{
    real.isal_inflate_init(state);
}

int isal_inflate(struct inflate_state *state)
{
    return real.isal_inflate(state);
}
