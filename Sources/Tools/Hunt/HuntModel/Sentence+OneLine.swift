import Basics
import ControlAPI

extension Sentence {
    /// The sentence without line breaks and control characters, which a program's words may bring into it.
    package var onOneLine: Sentence { transformed(by: ReadableText.onOneLine) }
}
