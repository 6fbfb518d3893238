//! A decoder for an encoding of the web: the browser's own, or that of `encoding_rs` where there is no browser.

/// The bytes are not in the encoding with this label, or there is no such encoding.
#[derive(Debug, thiserror::Error)]
#[error("it has bytes that are not {0}")]
pub(super) struct Malformed(String);

/// Decodes a text that comes in chunks.
pub(super) struct TextDecoder {
    label: String,
    #[cfg(target_family = "wasm")]
    inner: web_sys::TextDecoder,
    #[cfg(not(target_family = "wasm"))]
    inner: encoding_rs::Decoder,
}

#[cfg(target_family = "wasm")]
impl TextDecoder {
    pub(super) fn new(label: &str) -> Result<Self, Malformed> {
        let options = web_sys::TextDecoderOptions::new();
        options.set_fatal(true);
        let inner = web_sys::TextDecoder::new_with_label_and_options(label, &options);
        Ok(Self { label: label.into(), inner: inner.map_err(|_| Malformed(label.into()))? })
    }

    pub(super) fn decode(&mut self, bytes: &[u8], is_last: bool) -> Result<String, Malformed> {
        let options = web_sys::TextDecodeOptions::new();
        options.set_stream(!is_last);
        let text = self.inner.decode_with_u8_array_and_options(bytes, &options);
        text.map_err(|_| Malformed(self.label.clone()))
    }
}

#[cfg(not(target_family = "wasm"))]
impl TextDecoder {
    pub(super) fn new(label: &str) -> Result<Self, Malformed> {
        let encoding = encoding_rs::Encoding::for_label(label.as_bytes());
        let encoding = encoding.ok_or_else(|| Malformed(label.into()))?;
        Ok(Self { label: label.into(), inner: encoding.new_decoder_with_bom_removal() })
    }

    pub(super) fn decode(&mut self, bytes: &[u8], is_last: bool) -> Result<String, Malformed> {
        let room = self.inner.max_utf8_buffer_length_without_replacement(bytes.len());
        let mut text = String::with_capacity(room.unwrap_or_default());
        match self.inner.decode_to_string_without_replacement(bytes, &mut text, is_last).0 {
            encoding_rs::DecoderResult::InputEmpty => Ok(text),
            _ => Err(Malformed(self.label.clone())),
        }
    }
}
