// SPDX-License-Identifier: ISC
#include "lib/input/certificate.h"

#include <sodium.h>
#include <string.h>

#include "lib/input/text.h"

#define BEGIN "-----BEGIN CERTIFICATE-----"
#define END   "-----END CERTIFICATE-----"

enum { LINE_BYTES = 48 };

/* Whether the file is one ASN.1 SEQUENCE whose first element is a long SEQUENCE. Keys and PKCS #12
 * begin with an INTEGER instead, and PKCS #7 with an object identifier. */
static bool is_der(struct ppn_slice file)
{
    return file.size > 5 && file.data[0] == 0x30 && file.data[1] == 0x82 &&
           (size_t)(file.data[2] << 8 | file.data[3]) == file.size - 4 && file.data[4] == 0x30 &&
           file.data[5] > 0x80;
}

static void write_pem(struct ppn_slice der, struct ppn_writer *out)
{
    char line[sodium_base64_ENCODED_LEN(LINE_BYTES, sodium_base64_VARIANT_ORIGINAL)];
    ppn_write(out, input_string(BEGIN "\n"));
    while (der.size > 0) {
        size_t size = der.size < LINE_BYTES ? der.size : LINE_BYTES;
        sodium_bin2base64(line, sizeof(line), der.data, size, sodium_base64_VARIANT_ORIGINAL);
        ppn_write(out, input_string(line));
        ppn_write_u8(out, '\n');
        der = input_after(der, size);
    }
    ppn_write(out, input_string(END "\n"));
}

enum ppn_error input_certificate(struct ppn_slice file, char pem[static INPUT_CERTIFICATE_MAX + 1],
                                 struct ppn_failure *failure)
{
    struct ppn_writer out = ppn_writer(pem, INPUT_CERTIFICATE_MAX);
    enum ppn_error error = PPN_OK;
    if (is_der(file))
        write_pem(file, &out);
    else
        error = input_text(file, &out, failure);
    pem[out.size] = '\0';
    if (error != PPN_OK)
        return error;
    if (out.overflow)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                        "is larger than %d KiB: give only the certificate of your authority",
                        INPUT_CERTIFICATE_MAX / 1024);
    if (strstr(pem, "PRIVATE KEY-----") != NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "contains a secret: give the certificate without a private key");
    if (strstr(pem, BEGIN) == NULL || strstr(pem, END) == NULL ||
        input_utf8_size(input_string(pem)) < out.size)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "is not a certificate: export it as PEM, also called Base-64, or as DER");
    return PPN_OK;
}
