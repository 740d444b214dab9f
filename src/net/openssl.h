// OpenSSL, loaded at the first use of TLS, so that no program has to link it.
//
// Inside ashlar::net, each listed name is a pointer that hides OpenSSL's function, also from
// OpenSSL's own macros. Using a function that is not listed fails at link time.
#pragma once

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "ashlar/status.h"

// clang-format off
#define ASHLAR_OPENSSL_FUNCTIONS(X) \
  X(ASN1_TIME_to_tm) X(BIO_free) X(BIO_get_data) X(BIO_get_new_index) X(BIO_meth_new) \
  X(BIO_meth_set_ctrl) X(BIO_meth_set_read) X(BIO_meth_set_write) X(BIO_new) X(BIO_new_fp) \
  X(BIO_set_data) X(BIO_set_flags) X(BIO_set_init) X(ERR_clear_error) X(ERR_peek_error) \
  X(ERR_peek_last_error) X(ERR_reason_error_string) X(EVP_PKEY_free) X(PEM_read_bio_PrivateKey) \
  X(PEM_read_bio_X509_AUX) X(SSL_CTX_ctrl) X(SSL_CTX_free) X(SSL_CTX_get_cert_store) \
  X(SSL_CTX_get_security_level) X(SSL_CTX_new) X(SSL_CTX_set_cipher_list) \
  X(SSL_CTX_set_ciphersuites) X(SSL_CTX_set_default_verify_paths) X(SSL_CTX_set_num_tickets) \
  X(SSL_CTX_set_options) X(SSL_CTX_set_security_level) X(SSL_CTX_use_PrivateKey) \
  X(SSL_CTX_use_certificate) X(SSL_alert_desc_string_long) X(SSL_ctrl) X(SSL_do_handshake) \
  X(SSL_free) X(SSL_get0_param) X(SSL_get_error) X(SSL_get_shutdown) X(SSL_get_verify_result) \
  X(SSL_has_pending) X(SSL_is_init_finished) X(SSL_new) X(SSL_peek) X(SSL_read_ex) \
  X(SSL_set1_host) X(SSL_set_accept_state) X(SSL_set_bio) X(SSL_set_connect_state) \
  X(SSL_set_hostflags) X(SSL_set_purpose) X(SSL_set_verify) X(SSL_shutdown) X(SSL_write_ex) \
  X(TLS_method) X(X509_STORE_add_cert) X(X509_STORE_set_flags) X(X509_VERIFY_PARAM_set1_ip_asc) \
  X(X509_check_private_key) X(X509_check_purpose) X(X509_free) X(X509_get0_notAfter) \
  X(X509_get0_notBefore) X(X509_verify_cert_error_string)
// clang-format on

namespace ashlar::net {

// NOLINTNEXTLINE(bugprone-macro-parentheses): the argument is a declarator
#define ASHLAR_DECLARE_POINTER(name) inline decltype(&::name) name = nullptr;
ASHLAR_OPENSSL_FUNCTIONS(ASHLAR_DECLARE_POINTER)
#undef ASHLAR_DECLARE_POINTER

// Sets the pointers. kUnsupported if OpenSSL is not installed. Any thread may call it.
Status load_openssl();

}  // namespace ashlar::net
